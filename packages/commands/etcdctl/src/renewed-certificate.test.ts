import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { createServer } from "node:tls";
import { readTlsSettings } from "@kvorum/connection";
import { GrpcRoutes, Http2Server } from "@kvorum/http2";
import { etcdserverpb as pb } from "@kvorum/proto";
import {
  type CertificateFiles,
  OpensslCa,
  replacePair,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { runWords } from "./testing/run-words.ts";

const plain = { serverName: "", isPlain: true, isVerified: true };

test("a running command presents the new client certificate after rotation", {
  skip: skipWithout("openssl"),
}, async () => {
  using directory = TemporaryDirectory.create({ name: "etcdctl-renewal" });
  using elsewhere = TemporaryDirectory.create({ name: "etcdctl-stranger" });
  const authority = new OpensslCa(directory.path);
  const issue = (from: OpensslCa, name: string): CertificateFiles =>
    from.issue({ name, commonName: name, alternativeNames: "IP:127.0.0.1" });
  const [server, renewed] = [issue(authority, "server"), issue(authority, "renewed")];
  const pair = issue(new OpensslCa(elsewhere.path), "first");

  const routes = new GrpcRoutes();
  routes.unary("/etcdserverpb.Lease/LeaseLeases", (_message, call) =>
    call.respond(pb.encodeLeaseLeasesResponse({})),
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
  member.once("tlsClientError", () => replacePair(pair, renewed));
  await new Promise<void>((resolve) => member.listen(0, "127.0.0.1", resolve));
  try {
    const { exit, stdout, stderr } = await runWords([
      "lease",
      "list",
      "--dial-timeout=60s",
      `--cacert=${authority.cert}`,
      `--cert=${pair.cert}`,
      `--key=${pair.key}`,
      `--endpoints=https://127.0.0.1:${(member.address() as AddressInfo).port}`,
    ]);
    assert.deepEqual([exit, stdout, stderr], [0, "found 0 leases\n", ""]);
  } finally {
    member.close();
    await http2.shutdown(0);
  }
});

test("the previous certificates stay in use while one of their files is missing", {
  skip: skipWithout("openssl"),
}, () => {
  using directory = TemporaryDirectory.create({ name: "etcdctl-half-renewed" });
  const authority = new OpensslCa(directory.path);
  const { cert, key } = authority.issue({
    name: "client",
    commonName: "client",
    alternativeNames: "IP:127.0.0.1",
  });
  const read = readTlsSettings({ ...plain, files: [cert, key, authority.cert] })!;
  const first = read();
  rmSync(key);
  assert.deepEqual(read(), first);
});

test("a CA file that is a pipe is read only once", {
  skip: skipWithout("openssl"),
}, () => {
  using directory = TemporaryDirectory.create({ name: "etcdctl-pipe" });
  const pipe = join(directory.path, "pipe");
  execFileSync("mkfifo", [pipe]);
  const { cert } = new OpensslCa(directory.path);
  const writer = spawn("sh", ["-c", 'cat "$1" > "$0"; : > "$0"', pipe, cert], { stdio: "ignore" });
  try {
    const read = readTlsSettings({ ...plain, files: ["", "", pipe] })!;
    const first = read().ca;
    assert.equal(Buffer.from(first!).toString(), readFileSync(cert, "utf8"));
    assert.deepEqual(read().ca, first);
  } finally {
    writer.kill();
  }
});
