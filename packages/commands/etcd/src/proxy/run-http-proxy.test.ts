import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo, Server } from "node:net";
import { test } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { GrpcChannel, GrpcRoutes, Http2Server, systemClock } from "@kvorum/http2";
import { decideStart } from "@kvorum/server";
import { Logger } from "@kvorum/telemetry";
import { freePorts, OpensslCa, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { processEnvironment } from "../process/environment.ts";
import { startProxy } from "./run-http-proxy.ts";

async function listen(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a proxy whose certificate names a user omits it when forwarding gRPC and logs a warning", {
  skip: skipWithout("openssl"),
}, async () => {
  using directory = TemporaryDirectory.create({ name: "proxy-user" });
  const authority = new OpensslCa(directory.path);
  const routes = new GrpcRoutes();
  routes.unary("/test.Echo/Echo", (request, call) => call.respond(request));
  const http2 = new Http2Server({ routes });
  const own = authority.issue({ name: "a", commonName: "a", alternativeNames: "IP:127.0.0.1" });
  const grpc = createTlsServer({
    cert: readFileSync(own.cert),
    key: readFileSync(own.key),
    ca: readFileSync(authority.cert),
    ALPNProtocols: ["h2"],
    requestCert: true,
    rejectUnauthorized: false,
  });
  /** Whether each proxy presented a client certificate. */
  const shown: boolean[] = [];
  grpc.on("secureConnection", (socket) => {
    shown.push(socket.getPeerX509Certificate() !== undefined);
    http2.accept(socket, null);
  });
  const clientUrl = (await listen(grpc)).replace("http:", "https:");
  const peer = createServer((_request, response) => {
    const member = { id: 1, name: "a", peerURLs: [peerUrl], clientURLs: [clientUrl] };
    response.writeHead(200, { "X-Etcd-Cluster-ID": "1" }).end(JSON.stringify([member]));
  });
  const peerUrl = await listen(peer);

  /**
   * Sends a request through a proxy whose certificate has this common name. Returns the echoed
   * response and the proxy's warnings.
   */
  const echoThrough = async (commonName: string): Promise<readonly [string, string]> => {
    const name = `proxy-${commonName}`;
    const pair = authority.issue({ name, commonName, alternativeNames: "IP:127.0.0.1" });
    const [port] = await freePorts(1);
    const decision = decideStart({
      ...processEnvironment(),
      argv: [
        "etcd",
        "--proxy=on",
        `--data-dir=${directory.path}/${name}`,
        `--listen-client-urls=http://127.0.0.1:${port}`,
        `--initial-cluster=a=${peerUrl}`,
        `--cert-file=${pair.cert}`,
        `--key-file=${pair.key}`,
        `--peer-trusted-ca-file=${authority.cert}`,
      ],
      environment: {},
      writeStdout() {},
      writeStderr() {},
      sink: { write() {}, flush() {}, close() {} },
    });
    assert.ok(decision.action === "start");
    let warnings = "";
    const sink = {
      write: (line: string): void => {
        warnings += line;
      },
      flush() {},
      close() {},
    };
    const log = Logger.create({ level: "warn", format: "json", sinks: [sink], clock: systemClock });
    const proxy = await startProxy(decision.config, log);
    try {
      const headers = { Origin: "https://other.example" };
      const page = await fetch(`http://127.0.0.1:${port}/v2/keys`, { headers });
      assert.match(`${page.status} ${await page.text()}`, /^403 .*--cors/);
      const channel = await GrpcChannel.connect({ host: "127.0.0.1", port: port! });
      try {
        const limits = { timeoutMs: 30_000 };
        const response = await channel.unary("/test.Echo/Echo", Buffer.from("hello"), limits);
        return [Buffer.from(response).toString(), warnings];
      } finally {
        await channel.close();
      }
    } finally {
      await proxy.stop();
    }
  };
  try {
    assert.deepEqual(await echoThrough(""), ["hello", ""]);
    const [reply, warnings] = await echoThrough("root");
    assert.equal(reply, "hello");
    assert.match(warnings, /forwarding gRPC and other HTTP\/2 without .*"common-name":"root"/);
    assert.deepEqual(shown, [true, false]);
  } finally {
    peer.close();
    peer.closeAllConnections();
    grpc.close();
    await http2.shutdown(0);
  }
});
