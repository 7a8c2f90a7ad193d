/** `--dns-recursor`. The upstream server is a second member on loopback. */

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { skipWithout } from "@kvorum/testkit";
import { dig, startWithDns } from "./testing/dns-member.ts";

const skip = skipWithout("dig");

async function startUpstream(t: TestContext) {
  const upstream = await startWithDns(t, ["--dns-domain=example.test"]);
  const puts = Array.from({ length: 100 }, (_, id) => ({
    put: `services/big/${id}`,
    value: `10.1.0.${id}:80`,
  }));
  await upstream.etcd.transaction({ do: puts });
  await upstream.etcd.put("services/db/1", "10.2.0.1:5432");
  await upstream.resolvesTo("db.service.example.test", ["A 10.2.0.1"]);
  return upstream;
}

test("a recursor resolves other zones, unknown PTRs and external CNAMEs", { skip }, async (t) => {
  const upstream = await startUpstream(t);
  const { etcd, port, resolvesTo } = await startWithDns(t, [
    `--dns-recursor=127.0.0.1:${upstream.port}`,
    "--dns-max-udp-bytes=1232",
  ]);
  await etcd.put("services/many/1", "big.service.example.test:80");
  await etcd.put("services/db/1", "db.service.example.test:5432");
  // This client does not set RD.
  await resolvesTo("db.service.kvorum.internal", ["CNAME db.service.example.test"]);
  const short = async (words: string) => (await dig(port, `+short ${words}`)).trim().split("\n");
  for (const transport of ["+notcp", "+tcp"]) {
    assert.deepEqual(await short(`${transport} db.service.example.test`), ["10.2.0.1"]);
    assert.deepEqual(await short(`${transport} db.service.kvorum.internal`), [
      "db.service.example.test.",
      "10.2.0.1",
    ]);
  }
  assert.deepEqual(await short("-x 10.2.0.1"), ["0a020001.addr.dc1.example.test."]);
  assert.equal((await short("many.service.kvorum.internal")).length, 101);
  assert.match(await dig(port, "+bufsize=8192 +ignore big.service.example.test"), /flags: qr tc/);
  assert.match(await dig(port, "none.service.example.test"), /status: NXDOMAIN/);
  assert.match(await dig(port, "+norecurse db.service.example.test"), /status: REFUSED/);
  await upstream.server.stop();
  for (const name of ["db.service.example.test", "db.service.kvorum.internal"])
    assert.match(await dig(port, name), /status: SERVFAIL/);
});

test("a recursor whose responses do not match the query is skipped", { skip }, async (t) => {
  const upstream = await startUpstream(t);
  const broken = createSocket("udp4");
  let queries = 0;
  broken.on("message", (message, client) => {
    queries++;
    message[0]! ^= 1;
    message[2]! |= 0x80;
    broken.send(message, client.port, client.address);
  });
  await once(broken.bind(0, "127.0.0.1"), "listening");
  t.after(() => broken.close());
  const { port } = await startWithDns(t, [
    `--dns-recursor=127.0.0.1:${broken.address().port},127.0.0.1:${upstream.port}`,
  ]);
  for (let count = 0; count < 2; count++)
    assert.equal(await dig(port, "+short db.service.example.test"), "10.2.0.1\n");
  assert.equal(queries, 1);
});
