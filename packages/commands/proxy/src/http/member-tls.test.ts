import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo, Server } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import type { TLSSocket } from "node:tls";
import { OpensslCa, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { monitor } from "../testing/idle-monitor.ts";
import { HttpForwarding } from "./http-forwarding.ts";
import type { MemberEndpoints } from "./member-endpoints.ts";
import { memberTls } from "./member-tls.ts";
import { createProxyMetrics } from "./proxy-metrics.ts";

async function listen(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

test("a proxy presents its current certificate, or the previous one while certificate and key do not match", {
  skip: skipWithout("openssl"),
}, async () => {
  using directory = TemporaryDirectory.create({ name: "proxy-renewal" });
  const authority = new OpensslCa(directory.path);
  const issue = (name: string) =>
    authority.issue({ name, commonName: name, alternativeNames: "IP:127.0.0.1" });
  const [used, renewed] = [issue("first"), issue("second")];
  const own = { cert: readFileSync(renewed.cert), key: readFileSync(renewed.key) };
  const member = createSecureServer(
    { ...own, ca: readFileSync(authority.cert), requestCert: true },
    ({ socket }, response) => {
      response.setHeader("Connection", "close");
      response.end(String((socket as TLSSocket).getPeerCertificate().subject.CN));
    },
  );
  const url = `https://127.0.0.1:${await listen(member)}`;
  const files = { certFile: used.cert, keyFile: used.key, caFile: authority.cert };
  const forwarding = new HttpForwarding({
    monitor,
    tls: memberTls(files),
    metrics: createProxyMetrics(),
    endpoints: { available: () => [url], fail() {} } as unknown as MemberEndpoints,
    times: { dialTimeoutMs: 0, writeTimeoutMs: 0, readTimeoutMs: 0 },
  });
  const proxy = createServer((incoming, response) => void forwarding.handle(incoming, response));
  const port = await listen(proxy);
  const shown = (): Promise<string> =>
    new Promise((resolve, reject) => {
      const sent = request({ host: "127.0.0.1", port }, (response) => {
        text(response).then(resolve, reject);
      });
      sent.on("error", reject);
      sent.end();
    });
  try {
    assert.equal(await shown(), "first");
    writeFileSync(used.key, readFileSync(renewed.key));
    assert.equal(await shown(), "first");
    writeFileSync(used.cert, readFileSync(renewed.cert));
    assert.equal(await shown(), "second");
  } finally {
    forwarding.close();
    for (const server of [proxy, member]) {
      server.close();
      server.closeAllConnections();
    }
  }
});

test("connections share cached TLS settings until the files change", {
  skip: skipWithout("openssl"),
}, () => {
  using directory = TemporaryDirectory.create({ name: "proxy-context" });
  const authority = new OpensslCa(directory.path);
  const issue = (name: string) =>
    authority.issue({ name, commonName: name, alternativeNames: "IP:127.0.0.1" });
  const [used, renewed] = [issue("first"), issue("second")];
  const files = { certFile: used.cert, keyFile: used.key, caFile: authority.cert };
  const tls = memberTls(files);
  const { settings, anonymous } = tls();
  assert.equal(tls().settings, settings);
  assert.equal(tls().anonymous, anonymous);
  writeFileSync(used.key, readFileSync(renewed.key));
  writeFileSync(used.cert, readFileSync(renewed.cert));
  assert.notEqual(tls().settings, settings);
});
