/**
 * Tests discovery through a URL that a member serves. A member that registers after the cluster is
 * full becomes a proxy, and the proxy's clients are unaffected when a member dies. An explicitly
 * configured proxy finds the members through the same URL.
 */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import {
  freePorts,
  kvorumServer,
  repositoryRoot,
  TemporaryDirectory,
  withCluster,
} from "@kvorum/testkit";
import { Client, grpcConnector, kv } from "@kvorum/transport";

const main = join(repositoryRoot, "bin/etcd");
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Waits until the server at `url` reports that it is healthy. */
async function untilServed(url: string): Promise<void> {
  for (;;) {
    try {
      const response = await fetch(`${url}/health`);
      if (response.status === 200) return;
    } catch {
      // Not listening yet.
    }
    await pause(50);
  }
}

const put = (url: string, value: string): Promise<Response> =>
  fetch(`${url}/v2/keys/k`, { method: "PUT", body: new URLSearchParams({ value }) });

interface Started {
  readonly child: ChildProcess;
  readonly url: string;
}

/**
 * Calls `run` with a function that starts processes using discovery, and kills them when `run`
 * finishes.
 */
async function withPrograms(
  run: (
    start: (name: string, discovery: string, ...flags: string[]) => Promise<Started>,
  ) => Promise<void>,
): Promise<void> {
  const directory = TemporaryDirectory.create({ name: "url-discovery" });
  const children: ChildProcess[] = [];
  try {
    await run(async (name, discovery, ...flags) => {
      const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
      const child = spawn(process.execPath, [
        main,
        "--name",
        name,
        "--data-dir",
        join(directory.path, name),
        "--discovery",
        discovery,
        "--proxy-failure-wait",
        "60000",
        "--listen-client-urls",
        client!,
        "--advertise-client-urls",
        client!,
        "--listen-peer-urls",
        peer!,
        "--initial-advertise-peer-urls",
        peer!,
        ...flags,
      ]);
      child.stdout.resume();
      child.stderr.resume();
      children.push(child);
      return { child, url: client! };
    });
  } finally {
    await Promise.all(children.map(end));
    directory.remove();
  }
}

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill("SIGKILL");
  await once(child, "exit");
}

test("three members bootstrap with --discovery, and a fourth becomes their proxy", async () => {
  await withPrograms(async (start) => {
    await withCluster({ programs: [kvorumServer()!] }, async ({ members: [keeper] }) => {
      const token = await (await fetch(`${keeper!.clientUrl}/new?size=3`)).text();
      const members: Started[] = [];
      for (const name of ["a", "b", "c"]) members.push(await start(name, token));
      for (const { url } of members) await untilServed(url);
      const { url: proxy } = await start("d", token);
      await untilServed(proxy);
      const known = await fetch(`${proxy}/v2/config/local/proxy`);
      const { endpoints } = (await known.json()) as { endpoints: string[] };
      assert.deepEqual(endpoints.sort(), members.map(({ url }) => url).sort());
      assert.equal((await put(proxy, "first")).status, 201);
      using client = new Client({ endpoints: [proxy], connect: grpcConnector({ tls: null }) });
      await client.unary(kv.put, { key: bytes("k"), value: bytes("v") });
      await end(members[0]!.child);
      // If the killed member was the leader, a write in flight to it is lost, as it would be
      // without a proxy.
      let response = await put(proxy, "later");
      while (response.status === 500) response = await put(proxy, "later");
      assert.equal(response.status, 200);
      for (let i = 0; i < 10; i++) assert.equal((await put(proxy, `last ${i}`)).status, 200);
      const { kvs } = await client.unary(kv.range, { key: bytes("k") }, { timeoutMs: 30_000 });
      assert.equal(kvs.length, 1);
    });
  });
});

test("a proxy with --proxy on waits for members at the discovery URL and persists them", async () => {
  await withPrograms(async (start) => {
    await withCluster({ programs: [kvorumServer()!] }, async ({ members: [keeper] }) => {
      const token = await (await fetch(`${keeper!.clientUrl}/new?size=1`)).text();
      const proxy = await start("p", token, "--proxy", "on");
      const member = await start("a", token);
      await untilServed(proxy.url);
      assert.equal((await put(proxy.url, "first")).status, 201);
      assert.equal((await put(member.url, "second")).status, 200);
      await end(proxy.child);
      // This discovery URL is unreachable, so the proxy must use the member list that it saved.
      const again = await start("p", "http://127.0.0.1:1/gone", "--proxy", "on");
      await untilServed(again.url);
      const health = await (await fetch(`${again.url}/health`)).text();
      assert.equal(health, await (await fetch(`${member.url}/health`)).text());
      assert.equal((await fetch(`${again.url}/v2/keys/none`)).status, 404);
      const metrics = await fetch(`${again.url}/metrics`);
      assert.match(metrics.headers.get("content-type") ?? "", /^text\/plain; version=0\.0\.4/);
      const page = await metrics.text();
      assert.match(page, /^etcd_proxy_handled_total\{code="404",method="GET"\} 1$/m);
      assert.match(page, /^etcd_proxy_requests_total\{method="GET"\} \d+$/m);
      assert.match(page, /^etcd_proxy_handling_duration_seconds_count\{method="GET"\} \d+$/m);
      assert.match(page, /^process_open_fds \d+$/m);
      await end(member.child);
      assert.equal((await put(again.url, "lost")).status, 502);
      assert.equal((await put(again.url, "lost")).status, 503);
      const after = await (await fetch(`${again.url}/metrics`)).text();
      for (const reason of [
        "failed_getting_response",
        "failed_sending_request",
        "zero_endpoints",
      ]) {
        const line = `etcd_proxy_dropped_total{method="PUT",proxying_error="${reason}"} 1\n`;
        assert.ok(after.includes(line), reason);
      }
    });
  });
});
