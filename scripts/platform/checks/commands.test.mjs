import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { test } from "node:test";
import { freePortRange } from "./ports.mjs";
import {
  attempt,
  background,
  eventually,
  IS_WINDOWS,
  newDirectory,
  run,
  startMember,
} from "./support.mjs";

test("etcdctl runs a command under a lock, and doctor examines the member", async (t) => {
  const { endpoint } = await startMember(t);
  await run("etcdctl", endpoint, "put", "key", "é");
  assert.equal(await run("etcdctl", endpoint, "get", "key"), "key\né\n");
  const command = [process.execPath, "--print", "'held'"];
  assert.match(await run("etcdctl", endpoint, "lock", "name", "--", ...command), /^held/m);
  // A busy disk can cause a finding, so the exit code is not checked.
  const { output } = await attempt("kvorum", "doctor", endpoint, "-w", "json");
  const withoutMetrics = JSON.parse(output)
    .checks.filter(({ skipped }) => skipped.includes("m: metrics are not available"))
    .map(({ id }) => id);
  assert.deepEqual(withoutMetrics, []);
});

test("etcdctl lock kills its command and that command's children if the lock is lost", async (t) => {
  const { endpoint } = await startMember(t);
  // The job holds a connection, which closes when its process exits.
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const directory = newDirectory();
  const job = `require("node:net").connect(${server.address().port}, "127.0.0.1").write(process.argv[2]);`;
  writeFileSync(`${directory}/job.cjs`, job);
  const [script, text] = IS_WINDOWS
    ? ["job.cmd", `@"${process.execPath}" "%~dp0job.cjs" %*\r\n`]
    : ["job", `#!/bin/sh\n"${process.execPath}" "\${0%/*}/job.cjs" "$@"\nexit\n`];
  writeFileSync(`${directory}/${script}`, text, { mode: 0o755 });
  const command = [`${directory}/job`, "a&b c"];
  const lock = background(t, "etcdctl", endpoint, "lock", "--ttl=60", "name", "--", ...command);
  const [socket] = await Promise.race([
    once(server, "connection"),
    lock.exited.then(() => assert.fail(lock.output)),
  ]);
  const killed = new Promise((resolve) => socket.on("error", () => {}).on("close", resolve));
  assert.equal(String((await once(socket, "data"))[0]), "a&b c");
  await run("etcdctl", endpoint, "del", "--prefix", "name/");
  await killed;
  assert.equal(await lock.exited, 1);
  assert.match(lock.output, /stopped the command because the lock was lost/);
});

test("kvorum init writes a cluster with mutual TLS", async (t) => {
  const out = `${newDirectory()}/trial`;
  const port = await freePortRange(3);
  const output = await run("kvorum", "init", "--local", "a", `--port=${port}`, `--out=${out}`);
  assert.equal(output.includes("no file permissions were set"), IS_WINDOWS);
  assert.equal(/certutil|; do /.test(output), !IS_WINDOWS);
  const member = background(t, "kvorum", "etcd", `--config-file=${out}/a/etcd.conf.yml`);
  await member.prints(/ready to serve client requests/);
  const connection = [
    ...[`--endpoints=https://127.0.0.1:${port}`, `--cacert=${out}/admin/ca.crt`],
    ...[`--cert=${out}/admin/root.crt`, `--key=${out}/admin/root.key`],
  ];
  await run("kvorum", "cert", "renew", `--dir=${out}`);
  await eventually(() => run("etcdctl", ...connection, "put", "key", "value"));
});

test("the agent runs command checks, and kills the children of one that times out", async (t) => {
  const { endpoint } = await startMember(t);
  // The hanging check holds a connection, which closes when its process exits.
  const server = createServer((socket) => socket.unref()).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const killed = new Promise((resolve) => {
    server.on("connection", (socket) =>
      socket
        .on("error", () => {})
        .on("close", resolve)
        .resume(),
    );
  });
  const directory = newDirectory();
  const script = `require("node:net").connect(${server.address().port}, "127.0.0.1");`;
  writeFileSync(`${directory}/hang.cjs`, script);
  const service = (name, command, timeout = "50s") => ({
    name,
    port: 80,
    checks: [{ type: "command", command, timeout, interval: timeout }],
  });
  const services = [
    service("array", [process.execPath, "--eval", ""]),
    service("string", "echo from the shell&& exit 1"),
    service("hanging", `"${process.execPath}" "${directory}/hang.cjs" && exit 0`, "3s"),
  ];
  const config = `${directory}/agent.json`;
  writeFileSync(config, JSON.stringify({ node: "host", address: "127.0.0.1", services }));
  background(t, "kvorum", "agent", endpoint, `--config=${config}`);
  const expected = { array: /passing/, string: /status 1: from the shell/, hanging: /timed out/ };
  for (const [name, pattern] of Object.entries(expected)) {
    await eventually(async () => {
      assert.match(await run("kvorum", "service", "show", name, endpoint, "-w", "json"), pattern);
    });
  }
  await killed;
});
