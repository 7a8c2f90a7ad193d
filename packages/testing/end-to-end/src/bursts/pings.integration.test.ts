/** As in Go etcd, --grpc-keepalive-min-time does not apply on a TLS port that also serves HTTP. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { test } from "node:test";
import {
  clusterPrograms,
  OpensslCa,
  skipWithout,
  skipWithoutPrograms,
  TemporaryDirectory,
  withCluster,
} from "@kvorum/testkit";
import { tlsFlags } from "./deployment.ts";

const skip = skipWithoutPrograms(["kvorum"]) || skipWithout("openssl");

/** Sends pings one after another, and returns how many were acknowledged. */
async function acknowledgedPings(url: string, ca: Buffer, count: number): Promise<number> {
  const session = connect(url, { ca });
  // A GOAWAY fails the pending ping too.
  session.on("error", () => {});
  await once(session, "remoteSettings");
  const ping = () => new Promise((resolve) => session.ping((error) => resolve(error === null)));
  let acknowledged = 0;
  while (acknowledged < count && !session.destroyed && (await ping())) acknowledged++;
  session.destroy();
  return acknowledged;
}

test("frequent pings close only a plaintext connection, and a flood closes both", {
  skip,
}, async () => {
  using directory = TemporaryDirectory.create({ name: "pings" });
  const authority = new OpensslCa(directory.path);
  const ca = readFileSync(authority.cert);
  const options = {
    programs: clusterPrograms(["kvorum"]),
    flags: tlsFlags(authority),
    hasTls: true,
  };
  await withCluster(options, async ({ members: [member] }) => {
    assert.equal(await acknowledgedPings(member!.tlsClientUrl!, ca, 10), 10);
    assert.ok((await acknowledgedPings(member!.clientUrl, ca, 10)) < 10);
    assert.ok((await acknowledgedPings(member!.tlsClientUrl!, ca, 10_000)) < 10_000);
  });
});
