/** Runs the built proxy command in front of members that require client certificates. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { copyFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createServer } from "node:tls";
import { fileURLToPath } from "node:url";
import { boundToThisProcess, freePorts } from "@kvorum/base/testing";
import { GrpcRoutes, Http2Server } from "@kvorum/http2";
import { etcdserverpb as pb } from "@kvorum/proto";
import { OpensslCa, skipWithout, TemporaryDirectory } from "@kvorum/testkit";

const command = join(fileURLToPath(import.meta.url), "../../../../../bin/etcd");

test("a gRPC proxy switches to a renewed certificate, and exports its expiry time", {
  skip: existsSync(command) ? skipWithout("openssl") : "the etcd command is not built",
}, async () => {
  using directory = TemporaryDirectory.create({ name: "proxy-renewal" });
  using elsewhere = TemporaryDirectory.create({ name: "proxy-stranger" });
  const authority = new OpensslCa(directory.path);
  const alternativeNames = "IP:127.0.0.1";
  const server = authority.issue({ name: "server", commonName: "server", alternativeNames });
  const renewed = authority.issue({ name: "renewed", commonName: "", alternativeNames });
  const pair = new OpensslCa(elsewhere.path).issue({
    name: "first",
    commonName: "",
    alternativeNames,
  });

  const routes = new GrpcRoutes();
  routes.unary("/etcdserverpb.KV/Range", (_message, call) =>
    call.respond(pb.encodeRangeResponse({})),
  );
  const http2 = new Http2Server({ routes });
  const member = createServer(
    {
      cert: readFileSync(server.cert),
      key: readFileSync(server.key),
      ca: readFileSync(authority.cert),
      requestCert: true,
      ALPNProtocols: ["h2"],
    },
    (socket) => http2.accept(socket, null),
  );
  const rejected = new Promise((resolve) => member.once("tlsClientError", resolve));
  const [memberPort, port] = await freePorts(2);
  await new Promise<void>((resolve) => member.listen(memberPort, "127.0.0.1", resolve));

  const [program, ...words] = boundToThisProcess([
    command,
    "grpc-proxy",
    "start",
    `--endpoints=https://127.0.0.1:${memberPort}`,
    `--listen-addr=127.0.0.1:${port}`,
    `--cacert=${authority.cert}`,
    `--cert=${pair.cert}`,
    `--key=${pair.key}`,
  ]);
  const proxy = spawn(program, words, { stdio: "ignore" });
  const ended = new Promise((resolve) => proxy.once("exit", resolve));
  const health = async (): Promise<string> => {
    for (;;) {
      try {
        return await (await fetch(`http://127.0.0.1:${port}/health`)).text();
      } catch {
        assert.equal(proxy.exitCode, null);
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    }
  };
  try {
    assert.match(await health(), /"false"/);
    await rejected;
    copyFileSync(renewed.cert, pair.cert);
    copyFileSync(renewed.key, pair.key);
    while (!(await health()).includes('"true"'));
    const metrics = await (await fetch(`http://127.0.0.1:${port}/proxy/metrics`)).text();
    const [, seconds] = /^kvorum_certificate_expiry\w+\{flag="cert",\S+ (\S+)$/m.exec(metrics)!;
    const { validTo } = new X509Certificate(readFileSync(renewed.cert));
    assert.equal(Number(seconds) * 1000, Date.parse(validTo));
  } finally {
    proxy.kill("SIGKILL");
    await ended;
    member.close();
    await http2.shutdown(0);
  }
});
