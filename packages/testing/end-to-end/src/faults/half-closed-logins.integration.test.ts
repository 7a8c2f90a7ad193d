import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import { HANG_LIMIT_MS, kvorumServer, MemberProcess } from "@kvorum/testkit";
import { enableAuth } from "@kvorum/testkit/features";

const HALF_CLOSED_CLIENTS = 20;
const HEADERS = "HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";

function post(path: string, userField: string): string {
  const body = JSON.stringify({ [userField]: "root", password: "outdated" });
  return `POST ${path} ${HEADERS}Content-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

const get = (path: string) =>
  `GET ${path} ${HEADERS}Authorization: Basic ${btoa("root:outdated")}\r\n\r\n`;

test("a login overtakes those of half-closed clients, which still get their responses", async (t) => {
  await using member = await MemberProcess.start({
    command: kvorumServer()!,
    flags: ["--enable-plain-api"],
  });
  await using etcd = new Etcd({ endpoints: member.clientUrl, timeoutMs: HANG_LIMIT_MS });
  const body = JSON.stringify({ user: "root", password: "pw" });
  assert.ok((await fetch(`${member.clientUrl}/v2/auth/users/root`, { method: "PUT", body })).ok);
  assert.ok((await fetch(`${member.clientUrl}/v2/auth/enable`, { method: "PUT" })).ok);
  await enableAuth(etcd);

  for (const request of [
    post("/v3/auth/authenticate", "name"),
    post("/api/v1/login", "user"),
    get("/api/v1/keys/k"),
    get("/v2/keys/k"),
  ]) {
    await t.test(request.split(" ", 2).join(" "), async () => {
      const sockets = Array.from({ length: HALF_CLOSED_CLIENTS + 1 }, () =>
        connect(member.clientPort, "127.0.0.1"),
      );
      await Promise.all(sockets.map((socket) => once(socket, "connect")));
      const order: number[] = [];
      const exchanges = sockets.map(async (socket, i) => {
        if (i < HALF_CLOSED_CLIENTS) socket.end(request);
        else socket.write(request);
        assert.match(
          await text(socket),
          /^HTTP\/1.1 40[01] .*(authentication failed|credentials)/is,
        );
        order.push(i);
      });
      await Promise.all(exchanges);
      assert.ok(order.indexOf(HALF_CLOSED_CLIENTS) < HALF_CLOSED_CLIENTS - 3, order.join());
    });
  }
});
