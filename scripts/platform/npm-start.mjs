// Follows the README in a checkout: runs `npm start`, and writes a key with etcdctl. The GitHub workflow
// runs it on Windows and macOS before anything is installed or built.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { executable, output } from "../setup.mjs";
import { root } from "../workspaces.mjs";
import { freeUrls } from "./checks/ports.mjs";

/** Includes the installation and the build. */
const START_TIMEOUT_MS = 15 * 60_000;
const IS_WINDOWS = process.platform === "win32";

const [url, peerUrl] = await freeUrls(2);
const dataDir = mkdtempSync(join(tmpdir(), "kvorum-start-"));
const flags = [
  `--data-dir=${dataDir}`,
  `--listen-client-urls=${url}`,
  `--advertise-client-urls=${url}`,
  `--listen-peer-urls=${peerUrl}`,
  "--log-level=warn",
];
const npm = spawn(...executable("npm", ["start", "--", ...flags]), {
  cwd: root,
  stdio: "inherit",
  detached: !IS_WINDOWS,
});
const exited = once(npm, "exit");
const isHealthy = () =>
  fetch(`${url}/health`).then(
    ({ ok }) => ok,
    () => false,
  );
try {
  const deadlineMs = performance.now() + START_TIMEOUT_MS;
  while (!(await isHealthy())) {
    assert.equal(npm.exitCode ?? npm.signalCode, null, "npm start has exited");
    assert.ok(performance.now() < deadlineMs, "the member did not start in time");
    await sleep(500);
  }
  const etcdctl = (...args) =>
    output(process.execPath, [join(root, "bin", "etcdctl"), `--endpoints=${url}`, ...args]);
  etcdctl("put", "greeting", "hello");
  assert.equal(etcdctl("get", "greeting", "--print-value-only"), "hello\n");
  console.log("npm start serves requests");
} finally {
  if ((npm.exitCode ?? npm.signalCode) === null) {
    if (IS_WINDOWS) spawnSync("taskkill", ["/pid", String(npm.pid), "/t", "/f"]);
    else process.kill(-npm.pid, "SIGKILL");
  }
  await exited;
  rmSync(dataDir, { recursive: true, force: true, maxRetries: 10 });
}
