/** An ext4 file system on its own loop device, whose counters include only the scenario's writes. */

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { findExecutable, repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";
import { deviceCounters } from "../../device-writes.ts";
import type { ScenarioSite } from "../scenario.ts";
import { hold } from "./held-program.ts";

export interface LoopDisk {
  readonly path: string;
  /** Syncs the file system, and returns the bytes that the device has received since the mount. */
  writtenBytes(): Promise<number>;
}

const SCRIPT = join(repositoryRoot, "packages/testing/bench/simulated-disk/mount-loop.sh");

/** Returns what this host lacks to mount a loop device, or null. */
export function missingForLoopDisk(): string | null {
  if (process.getuid?.() !== 0) return "root";
  if (!existsSync("/dev/loop-control")) return "a loop device";
  return findExecutable("mkfs.ext4") === null ? "mkfs.ext4" : null;
}

/** Mounts an empty disk until the scenario finishes. */
export async function mountLoopDisk(site: ScenarioSite, hasJournal: boolean): Promise<LoopDisk> {
  const directory = TemporaryDirectory.create({ name: "disk", parent: site.options.directory });
  site.onDispose(async () => directory.remove());
  await hold(site, "bash", [SCRIPT, directory.path, hasJournal ? "has_journal" : "^has_journal"]);
  const path = join(directory.path, "mount");
  const totalBytes = async (): Promise<number> => {
    await promisify(execFile)("sync", ["--file-system", path]);
    return deviceCounters(path).writtenBytes;
  };
  const initialBytes = await totalBytes();
  return { path, writtenBytes: async () => (await totalBytes()) - initialBytes };
}
