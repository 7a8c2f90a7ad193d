/**
 * Operators' jobs on three members with every feature on, while clients keep working. CI runs a fixed
 * list of jobs. With KVORUM_SEEDS, each seed picks its jobs, unless KVORUM_JOBS lists them.
 */

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { extname, join } from "node:path";
import { test } from "node:test";
import { boundToThisProcess } from "@kvorum/base/testing";
import {
  buildRelease,
  IS_DRILL,
  seedSetting,
  skipWithoutRelease,
  TemporaryDirectory,
  testSeeds,
} from "@kvorum/testkit";

const SHORT_FORM = "revoke,restore,fill-with-logs,fill-disk";
const MAIN = join(import.meta.dirname, `main${extname(import.meta.filename)}`);
const UNSHARE = [
  "--map-root-user",
  "--mount",
  "--net",
  "sh",
  "-c",
  'ip link set lo up && exec "$@"',
  "-",
];

const skip =
  skipWithoutRelease() ||
  (spawnSync("unshare", [...UNSHARE, "mount", "-t", "tmpfs", "tmpfs", "/tmp"]).status !== 0 &&
    "cannot create mount and network namespaces");
const isSearch = IS_DRILL || process.env["KVORUM_SEEDS"] !== undefined;
const jobs = (process.env["KVORUM_JOBS"] ?? (isSearch ? null : SHORT_FORM))?.split(",") ?? [];

// In the short form, seed 2 interrupts the revocation, and restores to a time before it.
for (const seed of testSeeds(IS_DRILL ? "3" : "2-2")) {
  test(`the guarantees hold through operators' jobs, seed ${seed}`, { skip }, async () => {
    const { root } = await buildRelease();
    const directory = TemporaryDirectory.create({ name: "operations" });
    const conditions = process.execArgv.filter((flag) => flag.startsWith("--conditions="));
    const main = [process.execPath, ...conditions, MAIN, root, String(seed), ...jobs];
    const [program, ...args] = boundToThisProcess(["unshare", ...UNSHARE, ...main]);
    const child = spawn(program, args, { cwd: directory.path, stdio: ["ignore", 2, 2] });
    await once(child, "exit");
    const replay = [seedSetting(seed), ...(jobs.length > 0 ? [`KVORUM_JOBS=${jobs.join()}`] : [])];
    assert.equal(
      child.exitCode,
      0,
      `${replay.join(" ")} failed; the logs are in ${directory.path}`,
    );
    directory.remove();
  });
}
