/**
 * Checks which requests `etcd --proxy` forwards and which it handles itself, in both Kvorum and
 * Debian's etcd.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  freePorts,
  HANG_LIMIT_MS,
  isHealthy,
  kvorumServer,
  MemberProcess,
  referenceServer,
  ServerChild,
  TemporaryDirectory,
  until,
} from "@kvorum/testkit";
import { parseExchanges, runExchanges } from "./exchange-run.ts";

/** Expected exchanges for each proxy mode. The key is created beforehand. */
const exchangesByMode = {
  readonly: `
GET /v2/keys/k
X-Etcd-Index: <number>
200 {"action":"get","node":{"key":"/k","value":"1","modifiedIndex":<number>,"createdIndex":<number>}}

GET /v2/keys/k?wait=true&waitIndex=1
200 {"action":"set","node":{"key":"/k","value":"1","modifiedIndex":<number>,"createdIndex":<number>}}

PUT /v2/keys/k value=2
Content-Length: 0
501

POST /v2/keys/k value=2
501

DELETE /v2/keys/k
501

HEAD /v2/keys/k
501

OPTIONS /v2/keys/k
501

PUT /v2/config/local/proxy
501

POST /v3/kv/range {"key":"aw=="}
501

POST /v3/kv/put {"key":"aw==","value":"Mg=="}
501

GET /v2/keys/k
200 {"action":"get","node":{"key":"/k","value":"1","modifiedIndex":<number>,"createdIndex":<number>}}

GET /v2/config/local/proxy
Content-Type: text/plain; charset=utf-8
200 {"endpoints":["<any>"]}
`,
  on: `
PUT /v2/keys/k value=2
200 {"action":"set","node":{"key":"/k","value":"2","modifiedIndex":<number>,"createdIndex":<number>},"prevNode":{"key":"/k","value":"1","modifiedIndex":<number>,"createdIndex":<number>}}

POST /v3/kv/put {"key":"aw==","value":"Mg=="}
200 {"header":{"cluster_id":"<any>

PUT /v2/config/local/proxy
Allow: GET
405 Method Not Allowed
`,
};

for (const command of [kvorumServer(), referenceServer()]) {
  const name = command?.label ?? "etcd";
  const options = {
    skip: command === null ? `not on PATH: ${name}` : false,
    timeout: 2 * HANG_LIMIT_MS,
  };
  for (const [mode, exchanges] of Object.entries(exchangesByMode)) {
    test(`${name} --proxy ${mode} forwards only the allowed requests`, options, async () => {
      await using member = await MemberProcess.start({
        command: command!,
        flags: ["--enable-v2"],
      });
      const value = new URLSearchParams({ value: "1" });
      await fetch(`${member.clientUrl}/v2/keys/k`, { method: "PUT", body: value });

      using directory = TemporaryDirectory.create({ name: "proxy" });
      const [port] = await freePorts(1);
      const url = `http://127.0.0.1:${port}`;
      const proxy = new ServerChild(`${directory.path}/output.log`);
      proxy.start([
        ...command!.argv,
        "--proxy",
        mode,
        "--data-dir",
        `${directory.path}/data`,
        "--listen-client-urls",
        url,
        "--initial-cluster",
        `m1=${member.peerUrl}`,
      ]);
      try {
        await until(() => isHealthy(port!), { limitMs: HANG_LIMIT_MS, what: proxy.output });
        await runExchanges(url, parseExchanges(exchanges));
        const snapshot = await fetch(`${url}/api/v1/snapshot`);
        await snapshot.arrayBuffer();
        if (mode === "readonly") assert.ok([403, 404].includes(snapshot.status));
      } finally {
        await proxy.kill();
      }
    });
  }
}
