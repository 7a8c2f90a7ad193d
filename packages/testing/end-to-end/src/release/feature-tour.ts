/**
 * Enables every feature on one member and uses each once. The tests run the tour against each form
 * in which a member ships, because each form is bundled differently.
 */

import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import {
  freePorts,
  HANG_LIMIT_MS,
  MemberProcess,
  TemporaryDirectory,
  until,
} from "@kvorum/testkit";

export type Flags = Readonly<Record<string, string | boolean>>;

export interface Form {
  start(flags: Flags): Promise<{ readonly url: string; stop(): Promise<unknown> }>;
  /** The member has no data directory, so it has no log to back up. */
  readonly isInMemory?: boolean;
}

const eventually = (what: string, condition: () => boolean | Promise<boolean>) =>
  until(async () => await condition(), { limitMs: HANG_LIMIT_MS, what });

/** The form of an `etcd` executable. */
export const commandForm = (path: string): Form => ({
  async start(flags) {
    const member = await MemberProcess.start({
      command: { label: "kvorum", argv: [path], isKvorum: true },
      flags: Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
    });
    return { url: member.clientUrl, stop: () => member.dispose() };
  },
});

/** Counts the requests to an OTLP collector. */
async function startCollector() {
  const collector = { requests: 0, address: "", [Symbol.dispose]: () => void server.close() };
  const server = createServer().on("stream", (stream: ServerHttp2Stream) => {
    collector.requests++;
    stream.on("error", () => {}).resume();
    stream.respond({ "content-type": "application/grpc", "grpc-status": 0 }, { endStream: true });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  collector.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return collector;
}

async function fetchText(url: string, init: RequestInit = {}, status = 200): Promise<string> {
  const response = await fetch(url, init);
  const text = await response.text();
  assert.equal(response.status, status, `${url}: ${text}`);
  return text;
}

async function tourDiscovery(url: string, consulUrl: string, dnsPort: number): Promise<void> {
  const body = JSON.stringify({ Name: "web", Address: "192.0.2.1", Port: 80 });
  await fetchText(`${consulUrl}/v1/agent/service/register`, { method: "PUT", body });
  assert.match(await fetchText(`${url}/api/v1/services/web`), /192\.0\.2\.1/);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  assert.deepEqual(await resolver.resolve4("web.service.consul"), ["192.0.2.1"]);
  // An error of the catalog must be recognized by the route that reports it.
  const invalid = JSON.stringify({ Name: "web", Port: 70_000 });
  await fetchText(`${consulUrl}/v1/agent/service/register`, { method: "PUT", body: invalid }, 400);
}

export async function tourFeatures(form: Form): Promise<void> {
  using directory = TemporaryDirectory.create({ name: "feature-tour" });
  const [auditLog, archive] = [join(directory.path, "audit.log"), join(directory.path, "archive")];
  const limitsFile = join(directory.path, "limits.yml");
  writeFileSync(limitsFile, "mode: enforce\nprefixes: [{prefix: small/, max-value-bytes: 1}]");
  const [dnsPort, consulPort] = await freePorts(2);
  const consulUrl = `http://127.0.0.1:${consulPort}`;
  using collector = await startCollector();
  const { url, stop } = await form.start({
    "enable-catalog": true,
    "listen-dns-urls": `dns://127.0.0.1:${dnsPort}`,
    "dns-domain": "consul",
    "listen-consul-urls": consulUrl,
    "audit-log-path": auditLog,
    "auto-defrag": true,
    "limits-file": limitsFile,
    "enable-pprof": true,
    "enable-distributed-tracing": true,
    "distributed-tracing-address": collector.address,
    "distributed-tracing-sampling-rate": "1000000",
    "example-watch-prefix": "tour/",
    ...(form.isInMemory ? {} : { "backup-url": `file://${archive}` }),
  });
  try {
    await fetchText(`${url}/api/v1/keys/tour/a`, { method: "PUT", body: "1" }, 201);
    await fetchText(`${url}/api/v1/keys/small/a`, { method: "PUT", body: "12" }, 507);
    assert.match(await fetchText(`${url}/console/`), /<script/);
    assert.match(await fetchText(`${url}/api/v1/doctor?window=1s`), /"findings"/);
    assert.match(await fetchText(`${url}/api/v1/maintenance`), /defrag/i);
    assert.match(await fetchText(`${url}/debug/pprof/`), /profile/);
    assert.match(await fetchText(`${url}/example/stats`), /changes/);
    await tourDiscovery(url, consulUrl, dnsPort!);
    await eventually("the audit record", () => readFileSync(auditLog, "utf8").includes("tour/a"));
    await eventually("a span", () => collector.requests > 0);
    const isManifest = (path: unknown) => /full\/\w+\.json$/.test(String(path));
    const hasBackup = () =>
      existsSync(archive) && readdirSync(archive, { recursive: true }).some(isManifest);
    if (!form.isInMemory) await eventually("a full snapshot", hasBackup);
  } finally {
    await stop();
  }
}

/** Starts a member that joins a cluster of the same form, and waits until it serves a read. */
export async function tourJoin(form: Form): Promise<void> {
  const first = await form.start({});
  try {
    await fetchText(`${first.url}/api/v1/keys/tour/a`, { method: "PUT", body: "1" }, 201);
    const second = await form.start({
      name: "second",
      join: first.url,
      "join-promote-after": "0s",
    });
    try {
      await eventually("a read through the new member", async () => {
        const response = await fetch(`${second.url}/api/v1/keys/tour/a`);
        return (await response.text()) === "1";
      });
    } finally {
      await second.stop();
    }
  } finally {
    await first.stop();
  }
}
