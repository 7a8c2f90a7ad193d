/** A member process with a client, an alert probe, and a small disk that a test can fill. Needs root. */

import { mkdirSync, statSync, truncateSync } from "node:fs";
import { appendFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { Etcd } from "@kvorum/library";
import { kvorumServer, MemberProcess, TemporaryDirectory } from "@kvorum/testkit";
import { AlertProbe } from "./alert-probe.ts";

export interface Paths {
  /** The mount point of the small disk. */
  readonly disk: string;
  /** A directory outside that disk. */
  readonly home: string;
}

export async function startProbedMember(
  t: TestContext,
  flagsOf: (paths: Paths) => readonly string[] | Promise<readonly string[]>,
  environment: readonly string[] = [],
) {
  const directory = TemporaryDirectory.create({ name: "alerts" });
  const paths = { home: directory.path, disk: join(directory.path, "disk") };
  mkdirSync(paths.disk);
  const server = kvorumServer()!;
  const script = 'mount -t tmpfs -o size=400m tmpfs "$0" && exec env "$@"';
  const argv = [
    "unshare",
    "-m",
    "sh",
    "-c",
    script,
    paths.disk,
    ...environment,
    ...server.argv,
  ] as const;
  const flags = await flagsOf(paths);
  const member = await MemberProcess.start({ command: { ...server, argv }, flags });
  const etcd = new Etcd(member.clientUrl);
  t.after(async () => {
    etcd.close();
    await member.dispose();
    directory.remove();
  });
  const disk = `/proc/${member.pid}/root${paths.disk}`;
  const filler = join(disk, "filler");
  /** Fills the disk, including any space that has been freed since the last call. */
  const fillDisk = async (): Promise<void> => {
    const chunk = Buffer.alloc(8 << 20);
    try {
      for (;;) await appendFile(filler, chunk);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
    }
  };
  const freeDisk = (bytes = Infinity): void =>
    truncateSync(filler, Math.max(0, statSync(filler).size - bytes));
  const probe = await AlertProbe.start(member.clientUrl);
  return { member, etcd, probe, disk, home: paths.home, fillDisk, freeDisk };
}
