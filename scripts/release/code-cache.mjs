// Writes the code caches of the container image, whose commands often cannot write their own.
// Bytecode depends on the version and the architecture of Node.js, but not on the CPU model.

import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { fetchNode } from "../node-runtimes.mjs";
import { output } from "../setup.mjs";
import { nodeFlags } from "./single-executable.mjs";

export const EMULATORS = { x64: "qemu-x86_64", arm64: "qemu-aarch64" };
/** V8 ignores these flags when it validates a cache. */
const REPRODUCIBLE = ["--predictable", "--random-seed=1"];

/**
 * @param options.rootfs - provides the C library for another architecture
 * @param options.runtimes - the download directory of Node.js
 */
export function writeCodeCaches({ dist, rootfs, arch, runtimes }) {
  const node = [join(fetchNode(arch, runtimes), "bin/node"), ...nodeFlags(), ...REPRODUCIBLE];
  if (arch !== process.arch) {
    if (spawnSync(EMULATORS[arch], ["--version"]).status !== 0) {
      console.error(`release: skipped the code cache of the ${arch} image: it needs qemu-user`);
      return;
    }
    node.unshift(EMULATORS[arch], "-L", rootfs);
  }
  // Only the bundles of commands have a table of source locations.
  const bundles = readdirSync(dist)
    .filter((name) => name.endsWith(".code.lines"))
    .map((name) => join(dist, name.replace(".code.lines", ".cjs")));
  const script = "process.argv.slice(1).forEach((path) => require(path))";
  const env = { PATH: process.env.PATH, KVORUM_PRECOMPILE: "1" };
  output(node[0], [...node.slice(1), "-e", script, ...bundles.sort()], { env });
}
