// npm run test:vm [-- DIRECTORY]: tests the x64 release in DIRECTORY, or a new one, in a virtual
// machine. Needs root, QEMU and mmdebstrap on an x64 Debian host.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { installAndBuild, run } from "./setup.mjs";

await installAndBuild({ bundles: false, types: "skip" });

const isMissing = (program) => spawnSync(program, ["--version"]).error !== undefined;
if (process.getuid() !== 0 || ["qemu-system-x86_64", "mmdebstrap", "mkfs.ext4"].some(isMissing)) {
  console.error(
    "test:vm: needs root and the Debian packages qemu-system-x86, mmdebstrap and e2fsprogs",
  );
  process.exit(1);
}

function buildRelease() {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-release-"));
  process.on("exit", () => rmSync(folder, { recursive: true }));
  const parts = ["archive", "image", "deployment"];
  run(process.execPath, ["scripts/release/main.mjs", ...parts, "--arch=x64", `--out=${folder}`]);
  return folder;
}

const release = resolve(process.env.INIT_CWD ?? "", process.argv[2] ?? buildRelease());
const main = "packages/testing/end-to-end/src/virtual-machine/main.ts";
run(process.execPath, ["--test-reporter=spec", main, release]);
