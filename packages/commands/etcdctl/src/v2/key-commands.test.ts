import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { runV2 } from "./run.ts";

test("set explains how to read a v2 key, only on a terminal and without ETCDCTL_API=2", async (t) => {
  const server = createServer((request, response) => {
    request.resume();
    response.setHeader("Content-Type", "application/json");
    response.end(JSON.stringify({ action: "set", node: { key: "/k", value: "v" } }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const stderrOf = async (isInteractive: boolean, env: { [name: string]: string }) => {
    const terminal = new ScriptedTerminal({ env });
    terminal.isInteractive = isInteractive;
    const exit = await runV2(["--no-sync", "--endpoints", endpoint, "set", "/k", "v"], terminal);
    assert.deepEqual([exit, terminal.stdout], [0, "v\n"], terminal.stderr);
    return terminal.stderr;
  };

  assert.match(
    await stderrOf(true, {}),
    /^Note: this is a v2 key\..*'ETCDCTL_API=2 etcdctl get'.*\n$/,
  );
  assert.equal(await stderrOf(false, {}), "");
  assert.equal(await stderrOf(true, { ETCDCTL_API: "2" }), "");
});

test("ls mentions kvorum ls on a terminal if it finds nothing", async (t) => {
  const responses: Record<string, [number, string]> = {
    empty: [200, '{"node":{"dir":true}}'],
    missing: [404, '{"errorCode":100,"message":"Key not found"}'],
    off: [404, "404 page not found"],
    full: [200, '{"node":{"dir":true,"nodes":[{"key":"/a"}]}}'],
  };
  const server = createServer((request, response) => {
    const [status, body] = responses[/keys\/(\w+)/.exec(request.url!)![1]!]!;
    response.writeHead(status).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const key of Object.keys(responses)) {
    for (const isInteractive of [true, false]) {
      const terminal = Object.assign(new ScriptedTerminal(), { isInteractive });
      await runV2(["--no-sync", "--endpoints", endpoint, "ls", key], terminal);
      assert.equal(terminal.stderr.includes("kvorum ls"), isInteractive && key !== "full", key);
    }
  }
});

test("set collapses repeated slashes, and sends bytes that are not UTF-8 unchanged", async (t) => {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    let body = "";
    request.on("data", (chunk) => {
      body += chunk;
    });
    request.on("end", () => {
      requests.push(`${request.url} ${body}`);
      response.end(JSON.stringify({ action: "set", node: { key: "/k", value: "v" } }));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const flags = [
    "--no-sync",
    "--endpoints",
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  ];
  const readInput = () => Buffer.from("\xff a+\xc3\xa9", "latin1");
  const terminal = Object.assign(new ScriptedTerminal(), { readInput });
  for (const args of [
    ["/app//k \udcfd", "--swap-with-value", "\udcfe"],
    ["/dir//", "\udcff"],
  ])
    assert.equal(await runV2([...flags, "set", ...args], terminal), 0);
  assert.deepEqual(requests, [
    "/v2/keys/app/k%20%FD?prevValue=%FE value=%FF+a%2B%C3%A9",
    "/v2/keys/dir/ value=%FF",
  ]);
});
