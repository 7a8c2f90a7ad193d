import assert from "node:assert/strict";
import { createServer } from "node:net";
import { test } from "node:test";
import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import { GrpcRoutes, Http2Server, unreferencedTimers } from "@kvorum/http2";
import { errorTable, etcdserverpb as pb } from "@kvorum/proto";
import { connect, silentLog } from "../testing/running-proxy.ts";
import { Namespace } from "./namespace.ts";
import { Registration } from "./registration.ts";

test("a proxy revokes its lease if registration is denied", async () => {
  const routes = new GrpcRoutes();
  routes.unary("/etcdserverpb.Lease/LeaseGrant", (_message, call) =>
    call.respond(pb.encodeLeaseGrantResponse({ ID: 7n, TTL: 60 })),
  );
  let key = "";
  routes.unary("/etcdserverpb.KV/Put", (message, call) => {
    key = bytesToUtf8(pb.decodePutRequest(message).key);
    const { status, text } = errorTable.UserEmpty;
    call.fail(status, text);
  });
  const revoked = new Promise<bigint>((resolve) => {
    routes.unary("/etcdserverpb.Lease/LeaseRevoke", (message, call) => {
      resolve(pb.decodeLeaseRevokeRequest(message).ID);
      call.respond(pb.encodeLeaseRevokeResponse({}));
    });
  });
  routes.bidiStream("/etcdserverpb.Lease/LeaseKeepAlive", () => {});
  const http2 = new Http2Server({ routes });
  const listener = createServer((socket) => http2.accept(socket, null));
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const client = connect((listener.address() as { readonly port: number }).port);
  const registration = new Registration({
    client,
    prefix: "proxies",
    log: silentLog,
    timers: unreferencedTimers,
    namespace: new Namespace(utf8ToBytes("n/")),
  });
  const held = registration.hold({ name: "here", clientUrl: "proxy:1" }, 60);
  try {
    assert.equal(await revoked, 7n);
    assert.equal(key, "n/proxies/proxy:1", "the same key as etcd's proxies use");
  } finally {
    await registration.close();
    client.close();
    await held;
    listener.close();
    await http2.shutdown(0);
  }
});
