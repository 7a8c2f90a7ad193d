/** A real file system on a block device whose latency, IOPS and throughput follow a model. */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { findExecutable, repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";
import type { ScenarioSite } from "../scenario.ts";
import { hold } from "./held-program.ts";

/** The models have no burst credits, and their latencies are assumptions. */
const PROFILES = {
  fast: { latencyUs: 0, flushUs: 0, iops: 1_000_000, megabytesPerSecond: 10_000 },
  cloud: { latencyUs: 1000, flushUs: 0, iops: 3000, megabytesPerSecond: 125 },
  "small-cloud": { latencyUs: 3000, flushUs: 0, iops: 500, megabytesPerSecond: 60 },
  "consumer-ssd": { latencyUs: 100, flushUs: 5000, iops: 10_000, megabytesPerSecond: 300 },
} as const;

export interface DiskModel {
  readonly profile: keyof typeof PROFILES;
  readonly fileSystem: "ext4" | "xfs";
}

export interface SimulatedDisk {
  readonly path: string;
  /** Applies the profile. Until then, the device runs at full speed. */
  limit(): void;
  /** Keeps a file in the page cache until the scenario finishes. */
  pin(file: string): Promise<void>;
}

const SCRIPT = join(repositoryRoot, "packages/testing/bench/simulated-disk/mount.sh");

/** Returns what this host lacks to simulate a disk, or null. */
export function missingForDisk({ fileSystem }: DiskModel): string | null {
  if (process.getuid?.() !== 0) return "root";
  const missing =
    ["/dev/fuse", "/dev/loop-control"].find((path) => !existsSync(path)) ??
    ["cc", "losetup", `mkfs.${fileSystem}`].find((name) => findExecutable(name) === null);
  if (missing !== undefined) return missing;
  return spawnSync("pkg-config", ["--atleast-version=3.12", "fuse3"]).status === 0
    ? null
    : "pkg-config and libfuse3-dev";
}

/** Mounts an empty disk until the scenario finishes. */
export async function mountDisk(site: ScenarioSite, model: DiskModel): Promise<SimulatedDisk> {
  const directory = TemporaryDirectory.create({ name: "disk", parent: site.options.directory });
  site.onDispose(async () => directory.remove());
  const { latencyUs, flushUs, iops, megabytesPerSecond } = PROFILES[model.profile];
  const limits = [latencyUs, flushUs, iops, megabytesPerSecond].map(String);
  const pid = await hold(site, "bash", [SCRIPT, directory.path, model.fileSystem, ...limits]);
  return {
    path: join(directory.path, "mount"),
    limit: () => void process.kill(Number(pid), "SIGUSR1"),
    pin: async (file) => void (await hold(site, join(directory.path, "pin"), [file])),
  };
}
