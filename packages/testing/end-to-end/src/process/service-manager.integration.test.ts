/**
 * Runs a member under a service manager that, like systemd, accepts notifications only from the
 * main process.
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { DatagramReceiver } from "@kvorum/base/testing";
import { kvorumServer, MemberProcess, skipWithout, TemporaryDirectory } from "@kvorum/testkit";

const command = kvorumServer();
const skip = command === null ? "packages/commands/etcd is not built" : skipWithout("python3");

test("the main process sends the READY, WATCHDOG and STOPPING notifications", {
  skip,
}, async () => {
  using directory = TemporaryDirectory.create({ name: "notify" });
  const socket = join(directory.path, "notify");
  const receiver = await DatagramReceiver.listen(socket);
  const settings = [`NOTIFY_SOCKET=${socket}`, "WATCHDOG_USEC=200000"];
  try {
    await using member = await MemberProcess.start({
      command: { ...command!, argv: ["/usr/bin/env", ...settings, ...command!.argv] },
    });
    const { pid } = member;
    // On a loaded host, startup can take long enough for a timeout extension.
    let first = await receiver.next();
    while (first.text.startsWith("EXTEND_TIMEOUT_USEC=")) first = await receiver.next();
    assert.deepEqual([first.pid, first.text.split("\n")[0]], [pid, "READY=1"]);
    const texts = ["WATCHDOG=1", "WATCHDOG=1"];
    for (const text of texts) assert.deepEqual(await receiver.next(), { pid, text });
    process.kill(pid!, "SIGTERM");
    let last = await receiver.next();
    while (last.text === "WATCHDOG=1") last = await receiver.next();
    assert.deepEqual(last, { pid, text: "STOPPING=1" });
  } finally {
    await receiver.close();
  }
});
