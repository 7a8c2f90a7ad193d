/** Runs `npm run test:platform` on the platforms that Linux can emulate. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { repositoryRoot, skipWithout } from "@kvorum/testkit";
import { REGISTRY_ACCESS } from "./user-commands.ts";

const skip =
  (process.getuid?.() !== 0 && "needs root for namespaces") || skipWithout("unshare", "ip");

function assertPasses(emulation: string): void {
  // A test runner that inherits this variable runs no files.
  const env = { ...process.env, ...REGISTRY_ACCESS, NODE_TEST_CONTEXT: undefined };
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ["scripts/platform/main.mjs", "--skip-build", `--emulate=${emulation}`],
    { cwd: repositoryRoot, env, encoding: "utf8" },
  );
  assert.equal(status, 0, stdout + stderr);
  assert.match(stdout, /✔ kvorum\/server .*✔ an emulated member/s);
}

test(
  "the platform test passes under Wine",
  {
    skip: skip || skipWithout("mmdebstrap") || (process.arch !== "x64" && "needs x64"),
  },
  () => assertPasses("wine"),
);

test("the platform test passes without Linux's interfaces, as on macOS", { skip }, () =>
  assertPasses("macos"),
);
