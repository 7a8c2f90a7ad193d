import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { GrpcRoutes, Http2Server } from "@kvorum/http2";
import { etcdserverpb as pb } from "@kvorum/proto";
import { cluster } from "@kvorum/transport";
import { silentLog, startProxy } from "./testing/running-proxy.ts";

test("a sync keeps the configured endpoints, and ignores a remote member's localhost", async (t) => {
  const routes = new GrpcRoutes();
  const http2 = new Http2Server({ routes });
  const server = createServer((socket) => http2.accept(socket, null)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = (host: string) => `http://${host}:${(server.address() as AddressInfo).port}`;
  // IPv4-mapped addresses represent remote hosts.
  const configured = [url("127.0.0.1"), url("[::ffff:127.0.0.1]")];
  const added = url("[::ffff:7f00:1]");
  const members = [{ ...pb.createMember(), clientURLs: [url("localhost"), added] }];
  routes.unary(cluster.memberList.path, (_, call) =>
    call.respond(pb.encodeMemberListResponse({ members })),
  );
  const { mock } = t.mock.method(silentLog, "info");
  const { close } = await startProxy(configured, { endpointsSyncIntervalMs: 200 });
  t.after(() => Promise.all([close(), http2.shutdown(0), server.close()]));
  await until(() => mock.callCount() > 0);
  assert.deepEqual(mock.calls[0]!.arguments[1], { endpoints: [...configured, added] });
});
