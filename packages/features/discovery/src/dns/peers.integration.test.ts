/** The DNS server with real resolvers, and compared with CoreDNS. Everything stays on loopback. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts, PeerProcess, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { dig, queryUdp, startWithDns } from "./testing/dns-member.ts";
import { recordText } from "./testing/messages.ts";

const lines = (text: string): string[] => text.trim().split("\n").sort();

async function startWithServices(t: TestContext) {
  const member = await startWithDns(t);
  const puts = Array.from({ length: 100 }, (_, id) => ({
    put: `services/big/${id}`,
    value: `{"address":"10.1.0.${id}:80"}`,
  }));
  await member.etcd.transaction({ do: puts });
  await member.etcd.put(
    "kvorum/catalog/nodes/n1",
    '{"address":"10.0.0.7","metadata":{"rack":"r1"}}',
  );
  await member.etcd.put("services/web/2", '{"address":"[fd00::7]:81"}');
  await member.etcd.put("services/web/1", '{"address":"10.0.0.7:80","tags":["v2"]}');
  await member.resolvesTo("web.service.kvorum.internal", ["A 10.0.0.7"]);
  await member.resolvesTo("n1.node.kvorum.internal", ["A 10.0.0.7"]);
  return member;
}

function startPeer(
  t: TestContext,
  program: string,
  flags: readonly string[],
  config: string,
): PeerProcess {
  const directory = TemporaryDirectory.create({ name: program });
  const path = join(directory.path, "config");
  writeFileSync(path, config);
  const peer = new PeerProcess(program, [...flags, path]);
  t.after(async () => {
    await peer.stop();
    directory.remove();
  });
  return peer;
}

async function assertResolves(port: number): Promise<void> {
  const short = async (words: string) => lines(await dig(port, `+short ${words}`));
  assert.deepEqual(await short("web.service.kvorum.internal"), ["10.0.0.7"]);
  assert.deepEqual(await short("+tcp web.query.kvorum.internal AAAA"), ["fd00::7"]);
  assert.deepEqual(await short("_web._v2.service.dc1.kvorum.internal SRV"), [
    "1 1 80 0a000007.addr.dc1.kvorum.internal.",
  ]);
  assert.deepEqual(await short("n1.node.kvorum.internal TXT"), ['"rack=r1"']);
  assert.equal((await short("big.service.kvorum.internal")).length, 100);
  assert.equal((await short("big.service.kvorum.internal SRV")).length, 100);
  assert.match(await dig(port, "db.service.kvorum.internal"), /status: NXDOMAIN.*\tSOA\s/s);
  assert.match(
    await dig(port, "web.service.kvorum.internal MX"),
    /status: NOERROR.*ANSWER: 0.*\tSOA\s/s,
  );
}

test("dig resolves services, and retries a truncated response over TCP", {
  skip: skipWithout("dig"),
}, async (t) => {
  const { port } = await startWithServices(t);
  await assertResolves(port);
  assert.match(await dig(port, "big.service.kvorum.internal"), /Truncated, retrying in TCP mode/);
  assert.equal(await dig(port, "+short -x 10.0.0.7"), "n1.node.dc1.kvorum.internal.\n");
  assert.match(
    await dig(port, "+edns=1 +noednsnegotiation kvorum.internal SOA"),
    /status: BADVERS/,
  );
  assert.match(
    await dig(port, "+dnssec kvorum.internal SOA"),
    /EDNS: version: 0, flags: do; udp: 1232/,
  );
  assert.match(await dig(port, "example.com"), /status: REFUSED/);
});

test("HAProxy uses all 100 instances of a service, by A and by SRV records", {
  skip: skipWithout("haproxy"),
}, async (t) => {
  const member = await startWithServices(t);
  const [port] = await freePorts(1);
  // No server has a health check and no request reaches a backend, so HAProxy dials no instance.
  const haproxy = startPeer(
    t,
    "haproxy",
    ["-db", "-f"],
    `
global
  maxconn 100
defaults
  mode http
  timeout connect 5s
  timeout client 5s
  timeout server 5s
resolvers kvorum
  nameserver member 127.0.0.1:${member.port}
  accepted_payload_size 8192
frontend counts
  bind 127.0.0.1:${port}
  http-request return status 200 content-type text/plain lf-string "%[nbsrv(a)] %[nbsrv(srv)]"
backend a
  server-template a 110 big.service.kvorum.internal:80 resolvers kvorum resolve-prefer ipv4 init-addr none
backend srv
  server-template srv 110 _big._tcp.service.kvorum.internal resolvers kvorum init-addr none
`,
  );
  await haproxy.eventually(async () =>
    assert.equal(await (await fetch(`http://127.0.0.1:${port}`)).text(), "100 100"),
  );
});

test("Unbound resolves services with strict query minimization and case randomization", {
  skip: skipWithout("dig", "unbound"),
}, async (t) => {
  const member = await startWithServices(t);
  const [port] = await freePorts(1);
  // Unbound can only send from loopback, has no trust anchor, and rejects names outside the stub zone.
  const unbound = startPeer(
    t,
    "unbound",
    ["-d", "-c"],
    `
server:
  interface: 127.0.0.1@${port}
  outgoing-interface: 127.0.0.1
  do-ip6: no
  do-not-query-localhost: no
  module-config: "iterator"
  local-zone: "." refuse
  local-zone: "kvorum.internal." transparent
  qname-minimisation: yes
  qname-minimisation-strict: yes
  harden-below-nxdomain: yes
  use-caps-for-id: yes
  username: ""
  chroot: ""
  directory: ""
  pidfile: ""
  use-syslog: no
stub-zone:
  name: "kvorum.internal."
  stub-addr: 127.0.0.1@${member.port}
  stub-prime: no
stub-zone:
  name: "."
  stub-addr: 127.0.0.1@${member.port}
  stub-prime: no
`,
  );
  await unbound.eventually(() => queryUdp(port!, "kvorum.internal SOA"));
  await assertResolves(port!);
});

test("a SkyDNS zone gives the same answers as CoreDNS's etcd plugin", {
  skip: skipWithout("coredns"),
}, async (t) => {
  const member = await startWithDns(t, ["--dns-skydns-zone=sky.test"]);
  for (const [key, value] of Object.entries({
    db: { host: "10.0.0.9" },
    "db/east/1": { host: "10.0.0.1", port: 5432, weight: 30, text: "one" },
    "db/east/2": { host: "10.0.0.1", port: 5433 },
    "db/west/1": { host: "fd00::1", port: 5432, priority: 20, ttl: 60 },
    note: { text: "only text" },
    alias: { host: "leaf.sky.test" },
    leaf: { host: "10.0.0.5", port: 1 },
  })) {
    await member.etcd.put(`/skydns/test/sky/${key}`, JSON.stringify(value));
  }
  await member.resolvesTo("leaf.sky.test", ["A 10.0.0.5"]);
  const [port] = await freePorts(1);
  const coredns = startPeer(
    t,
    "coredns",
    ["-conf"],
    `sky.test:${port} {\n bind 127.0.0.1\n etcd {\n  endpoint ${member.url}\n }\n}\n`,
  );
  await coredns.eventually(async () =>
    assert.equal((await queryUdp(port!, "leaf.sky.test")).rcode, "NOERROR"),
  );
  const summary = async (at: number, line: string) => {
    const { packet, rcode } = await queryUdp(at, line);
    return [
      rcode,
      packet
        .answers!.map((one) => `${one.name} ${"ttl" in one && one.ttl} ${recordText(one)}`)
        .sort(),
    ];
  };
  for (const line of [
    "db A",
    "db AAAA",
    "db SRV",
    "east.db SRV",
    "1.east.db A",
    "west.db A",
    "note TXT",
    "note A",
    "alias A",
    "alias SRV",
    "alias CNAME",
    "leaf SRV",
    "missing A",
  ].map((short) => short.replace(" ", ".sky.test "))) {
    assert.deepEqual(await summary(member.port, line), await summary(port!, line), line);
  }
});
