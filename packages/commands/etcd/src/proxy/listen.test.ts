import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import {
  GrpcChannel,
  GrpcRoutes,
  Http2Server,
  systemClock,
  unreferencedTimers,
} from "@kvorum/http2";
import type { ListenTls } from "@kvorum/proxy";
import { Logger } from "@kvorum/telemetry";
import { freePorts, OpensslCa, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { listening } from "./listen.ts";

const log = Logger.create({ level: "fatal", format: "json", sinks: [], clock: systemClock });
const listen = listening({ clock: systemClock, timers: unreferencedTimers });

async function serveEcho(
  tls: ListenTls | null,
): Promise<{ port: number; stop: () => Promise<void> }> {
  const routes = new GrpcRoutes();
  routes.unary("/test.Echo/Echo", (request, call) => call.respond(request));
  const http2 = new Http2Server({ routes });
  const [port] = await freePorts(1);
  const listener = await listen({ address: `127.0.0.1:${port}`, tls, log });
  listener.serve({ http2, http: null });
  return {
    port: port!,
    stop: async () => {
      await listener.close();
      await http2.shutdown(0);
    },
  };
}

async function echo(port: number, tls?: object): Promise<string> {
  const channel = await GrpcChannel.connect({
    host: "127.0.0.1",
    port,
    ...(tls === undefined ? {} : { tls }),
  });
  try {
    const response = await channel.unary("/test.Echo/Echo", Buffer.from("hello"), {
      timeoutMs: 10_000,
    });
    return Buffer.from(response).toString();
  } finally {
    await channel.close();
  }
}

test("listening() serves plaintext, and with TLS accepts only clients signed by the CA", {
  skip: skipWithout("openssl"),
}, async () => {
  const plain = await serveEcho(null);
  assert.equal(await echo(plain.port), "hello");
  await plain.stop();
  const directory = TemporaryDirectory.create({ name: "proxy-tls" });
  try {
    const authority = new OpensslCa(directory.path);
    const pair = authority.issue({
      name: "proxy",
      commonName: "proxy",
      alternativeNames: "IP:127.0.0.1",
    });
    const { port, stop } = await serveEcho({
      certFile: pair.cert,
      keyFile: pair.key,
      trustedCaFile: authority.cert,
      crlFile: "",
      autoTls: false,
      selfSignedCertValidityYears: 1,
      cipherSuites: [],
      minVersion: "TLS1.2",
      maxVersion: null,
      dataDir: directory.path,
    });
    const ca = readFileSync(authority.cert);
    const [cert, key] = [readFileSync(pair.cert), readFileSync(pair.key)];
    assert.equal(await echo(port, { ca, cert, key }), "hello");
    await assert.rejects(echo(port, { ca }));
    await stop();
  } finally {
    directory.remove();
  }
});
