/** Creates a watch on a stream whose token is no longer valid, with the headers of Go's client. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { GrpcStatus, etcdserverpb as pb } from "@kvorum/proto";
import {
  Cluster,
  freePorts,
  goServer,
  kvorumServer,
  PeerProcess,
  RawClient,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";

const kvorum = kvorumServer()!;
const STALE = /invalid auth token|revision of auth store is old/;

const as = (token: string | null, agent = "grpc-go/1.70.0", version = "3.6") => ({
  metadata: Object.entries({
    "user-agent": agent,
    "client-api-version": version,
    ...(token && { token }),
  }),
});

async function logIn(
  client: RawClient,
  previous: string | null = null,
  name = "root",
  version?: string,
) {
  const request = { name, password: "pw" };
  return (
    await client.invoke<pb.AuthenticateResponse>(
      "Auth/Authenticate",
      request,
      as(previous, undefined, version),
    )
  ).token;
}

/** Returns a function that creates a watch, and resolves with its cancel reason or the stream's status. */
function openStream(client: RawClient, token: string, agent?: string) {
  let settle = (_outcome: string): void => {};
  const stream = client.stream(
    "/etcdserverpb.Watch/Watch",
    {
      onMessage: (bytes) => settle(pb.decodeWatchResponse(bytes).cancelReason),
      onEnd: (status) => settle(`status ${status}`),
    },
    as(token, agent),
  );
  return (key: string) =>
    new Promise<string>((resolve) => {
      settle = resolve;
      stream.send(pb.encodeWatchRequest({ createRequest: { key: Buffer.from(key) } }));
    });
}

for (const [type, programs, skip] of [
  ["simple", [kvorum, kvorum], false],
  ["jwt", [kvorum, kvorum], false],
  ["simple", [goServer("3.6")!], skipWithout("etcd-3.6")],
] as const) {
  const isGo = programs.length === 1;
  test(`only a client that logs in again loses its stream: ${type} tokens${isGo ? " of Go etcd" : ""}`, {
    skip,
  }, async (t) => {
    using directory = TemporaryDirectory.create({ name: "jwt" });
    const key = join(directory.path, "key");
    writeFileSync(key, "0".repeat(32));
    const tokens = type === "jwt" ? `jwt,priv-key=${key},sign-method=HS256` : type;
    const cluster = await Cluster.start({
      programs,
      flags: ["--bcrypt-cost=4", `--auth-token=${tokens}`],
    });
    t.after(() => cluster.dispose());
    const first = await cluster.members[0]!.control();
    const last = await cluster.members.at(-1)!.control();
    const [port] = await freePorts(1);
    const process = new PeerProcess(kvorum.argv[0], [
      "grpc-proxy",
      "start",
      `--endpoints=${cluster.members[0]!.clientUrl}`,
      `--listen-addr=127.0.0.1:${port}`,
    ]);
    t.after(() => process.stop());
    using proxy = await process.eventually(() => RawClient.connect({ port: port! }));
    for (const name of ["root", "old", "broker"])
      await first.invoke("Auth/UserAdd", { name, password: "pw" });
    for (const user of ["root", "old"])
      await first.invoke("Auth/UserGrantRole", { user, role: "root" });
    await first.invoke("Auth/AuthEnable", {});

    const check = async (logins: RawClient, watches: RawClient) => {
      const fixed = await logIn(logins);
      const renewed = await logIn(logins, fixed);
      const withPassword = [renewed, await logIn(logins, null, "old", "3.4")].map((token) =>
        openStream(watches, token),
      );
      const others = [openStream(watches, fixed), openStream(watches, renewed, "other")];
      if (logins !== proxy)
        others.push(openStream(watches, await logIn(logins, await logIn(logins, null, "broker"))));
      for (const watch of [...withPassword, ...others]) assert.equal(await watch("a"), "");
      await watches.invoke("Auth/UserChangePassword", { name: "root", password: "pw" }, as(fixed));
      await watches.invoke(
        "Auth/UserChangePassword",
        { name: "old", password: "pw" },
        as(await logIn(watches)),
      );
      for (const watch of withPassword)
        assert.equal(await watch("b"), `status ${GrpcStatus.Unavailable}`);
      for (const watch of others) assert.match(await watch("b"), STALE);
      // A client that returns with the stale token must not reconnect forever.
      assert.match(await openStream(watches, renewed)("c"), STALE);
    };
    await check(proxy, proxy);
    if (isGo) return;
    await check(first, first);
    await check(first, last);
    await check(last, proxy);
  });
}
