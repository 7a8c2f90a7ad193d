import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { until } from "@kvorum/base/testing";
import { ServiceRegistry } from "@kvorum/library";
import { clusterFlags, decide, enableAuth, startTestMember } from "@kvorum/testkit/features";
import { startWithDns } from "./testing/dns-member.ts";
import { queryOf } from "./testing/messages.ts";
import { frame } from "./transport/listener.ts";

test("invalid flags prevent startup with a message that names the flag", () => {
  const listen = "--listen-dns-urls=dns://127.0.0.1:0";
  for (const [flags, message] of [
    [
      ["--listen-dns-urls=http://127.0.0.1:8600"],
      /--listen-dns-urls.*such as dns:\/\/127.0.0.1:8600/,
    ],
    [["--listen-dns-urls=dns://example.com:8600"], /--listen-dns-urls.*IP address/],
    [["--dns-domain=consul"], /--dns-domain requires --listen-dns-urls/],
    [[listen, "--dns-domain=a b"], /invalid --dns-domain/],
    [[listen, "--dns-allow=10.0.0.0/33"], /invalid --dns-allow/],
    [[listen, "--dns-ttl=1500ms"], /--dns-ttl must be a whole number of seconds/],
    [[listen, "--dns-skydns-zone=kvorum.internal"], /cannot be both/],
  ] as const) {
    const { decision, output } = decide({ flags });
    assert.equal(decision.action, "exit");
    assert.match(output.join(""), message);
  }
});

test("a port that is in use prevents startup", async (t) => {
  const { port } = await startWithDns(t);
  await assert.rejects(
    startTestMember(t, { flags: [`--listen-dns-urls=dns://127.0.0.1:${port}`] }),
    /dns: .*EADDRINUSE/,
  );
});

test("a registered instance resolves under each domain until it deregisters, even with auth", async (t) => {
  const { etcd, query, resolvesTo, url } = await startWithDns(t, [
    "--dns-domain=a.test",
    "--dns-domain=Consul.",
    "--dns-ttl=7s",
  ]);
  const registration = await new ServiceRegistry(etcd).register("web", { address: "10.0.0.7:80" });
  await resolvesTo("web.service.a.test", ["A 10.0.0.7"]);
  const { answers } = (await query("web.service.consul")).packet;
  assert.deepEqual(
    answers!.map((record) => "ttl" in record && record.ttl),
    [7],
  );
  assert.equal((await query("web.service.kvorum.internal")).rcode, "REFUSED");
  assert.deepEqual((await query("7.0.0.10.in-addr.arpa PTR")).answers, [
    "PTR 0a000007.addr.dc1.a.test",
  ]);
  await registration.close();
  await resolvesTo("web.service.consul", []);
  await etcd.put("services/db/1", '{"address":"10.0.0.8:5432"}');
  await enableAuth(etcd);
  await resolvesTo("db.service.consul", ["A 10.0.0.8"]);
  const metrics = await (await fetch(`${url}/metrics`)).text();
  // A query whose response is slow is sent again, so it may be counted more than once.
  assert.match(metrics, /^kvorum_dns_responses_total\{protocol="udp",rcode="REFUSED"} [1-9]/m);
});

test("--dns-allow replaces the default networks", async (t) => {
  const { query } = await startWithDns(t, ["--dns-allow=10.0.0.0/8"]);
  assert.equal((await query("kvorum.internal SOA")).rcode, "REFUSED");
});

test("a SkyDNS zone follows its keys and counts the invalid ones", async (t) => {
  const { etcd, output, resolvesTo, url } = await startWithDns(t, ["--dns-skydns-zone=sky.test"]);
  await etcd.put("/skydns/test/sky/db/bad", "10.0.0.2");
  await etcd.put("/skydns/test/sky/db/1", '{"host":"10.0.0.1"}');
  await resolvesTo("db.sky.test", ["A 10.0.0.1"]);
  assert.match(await (await fetch(`${url}/metrics`)).text(), /^kvorum_dns_skydns_invalid_keys 1$/m);
  assert.match(output.join(""), /invalid SkyDNS value.*\/skydns\/test\/sky\/db\/bad/);
  await etcd.delete("/skydns/test/sky/db/1");
  await resolvesTo("db.sky.test", []);
});

test("without quorum the last state is served, until --dns-max-stale if it is set", async (t) => {
  const cluster = await clusterFlags(4);
  const flagsOf = (index: number) => [...cluster[index]!, "--dns-skydns-zone=sky.test"];
  const [lenient, strict, ...others] = await Promise.all([
    startWithDns(t, flagsOf(0)),
    startWithDns(t, [...flagsOf(1), "--dns-max-stale=1s"]),
    startWithDns(t, flagsOf(2)),
    startWithDns(t, flagsOf(3)),
  ]);
  await lenient.etcd.put("services/web/1", '{"address":"10.0.0.7:80"}');
  await lenient.etcd.put("/skydns/test/sky/db", '{"host":"10.0.0.1"}');
  await lenient.resolvesTo("db.sky.test", ["A 10.0.0.1"]);
  for (const member of [lenient, strict])
    await member.resolvesTo("web.service.kvorum.internal", ["A 10.0.0.7"]);
  await Promise.all(others.map(({ server }) => server.stop()));
  await until(
    () =>
      !lenient.server.member.replica.leadership.hasLeader &&
      !strict.server.member.replica.leadership.hasLeader,
  );
  await until(async () => (await strict.query("web.service.kvorum.internal")).rcode === "SERVFAIL");
  assert.deepEqual((await lenient.query("web.service.kvorum.internal")).answers, ["A 10.0.0.7"]);
  assert.deepEqual((await lenient.query("db.sky.test")).answers, ["A 10.0.0.1"]);
});

const seed = 53;

test(`malformed datagrams and streams leave the member serving (seed ${seed})`, async (t) => {
  const { etcd, port, resolvesTo, url } = await startWithDns(t);
  const random = new SeededRandom(seed);
  const malformed = (): Buffer => {
    const message = Buffer.concat([
      queryOf("web.service.kvorum.internal SRV", 1232),
      random.bytes(20),
    ]);
    for (let edit = 0; edit < 3; edit++)
      message[random.below(message.length)] = random.pick([0, 12, 63, 0xc0, 0xff]);
    return message.subarray(0, random.below(message.length));
  };
  const udp = createSocket("udp4");
  t.after(() => udp.close());
  for (let round = 0; round < 20; round++) {
    for (let count = 0; count < 50; count++) udp.send(malformed(), port, "127.0.0.1");
    const tcp = connect(port, "127.0.0.1").on("error", () => {});
    await once(tcp, "connect");
    tcp.end(Buffer.concat([frame(malformed()), frame(malformed()), malformed()]));
    await new Promise((resolve) => tcp.resume().once("close", resolve));
  }
  await etcd.put("services/web/1", '{"address":"10.0.0.7:80"}');
  await resolvesTo("web.service.kvorum.internal", ["A 10.0.0.7"]);
  const metrics = await (await fetch(`${url}/metrics`)).text();
  assert.match(metrics, /^kvorum_dns_responses_total\{protocol="udp",rcode="FORMERR"} [1-9]/m);
  assert.match(metrics, /^kvorum_extension_failures_total\{\w+="dns"} 0$/m);
});
