/**
 * Checks that the member launched by `npm start` in a checkout exits when `npm start` does,
 * regardless of how `npm start` is stopped.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts, kvorumServer, repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";

const skip = kvorumServer() === null ? "packages/commands/etcd is not built" : false;

async function isListening(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

for (const { name, launcher, signal } of [
  { name: "SIGTERM", launcher: [], signal: "SIGTERM" },
  // npm itself does not forward signals.
  { name: "the exit of its parent", launcher: ["sh", "-c", '"$0" "$@" & wait'], signal: "SIGKILL" },
] as const) {
  test(`npm start stops its member on ${name}`, { skip }, async () => {
    using directory = TemporaryDirectory.create({ name: "start" });
    const [clientPort, peerPort] = await freePorts(2);
    const client = `http://127.0.0.1:${clientPort}`;
    const [program, ...args] = [
      ...launcher,
      process.execPath,
      join(repositoryRoot, "scripts/start.mjs"),
      "--data-dir",
      join(directory.path, "data"),
      "--listen-client-urls",
      client,
      "--advertise-client-urls",
      client,
      "--listen-peer-urls",
      `http://127.0.0.1:${peerPort}`,
    ];
    const child = spawn(program!, args, { stdio: ["ignore", "ignore", "pipe"] });
    const exited = once(child, "exit");
    let output = "";
    for await (const chunk of child.stderr) {
      output += String(chunk);
      if (output.includes("ready to serve client requests")) break;
    }
    assert.match(output, /^kvorum: building/m);
    assert.equal(await isListening(clientPort!), true);
    child.kill(signal);
    const [code] = await exited;
    if (signal === "SIGTERM") assert.equal(code, 143);
    while (await isListening(clientPort!)) await new Promise((resolve) => setImmediate(resolve));
  });
}
