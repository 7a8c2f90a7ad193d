import assert from "node:assert/strict";
import { test } from "node:test";
import { DnsFixture } from "../testing/dns-fixture.ts";
import { recordText } from "../testing/messages.ts";

function fixture(): DnsFixture {
  const dns = new DnsFixture();
  dns.set("services/web/1", { address: "10.0.0.7:80", tags: ["V2", "a.b"], weight: 3, node: "n1" });
  dns.set("services/web/2", { address: "10.0.0.8:81" });
  dns.set("services/web/3", { address: "[fd00::1]:82" });
  return dns;
}

function addImport(dns: DnsFixture, name: string, order: number, address: string): void {
  dns.set(`kvorum/catalog/imports/${name}`, { order });
  dns.set(`kvorum/catalog/imports/${name}/live`, {});
  dns.set(`kvorum/catalog/remote/${name}/web/1`, { address, node: "far" });
}

const WEB = ["A 10.0.0.7", "A 10.0.0.8"];
const SRV_1 = "SRV 1 3 80 0a000007.addr.dc1.consul";
const ALL_SRV = [
  "SRV 1 1 81 0a000008.addr.dc1.consul",
  "SRV 1 1 82 fd000000000000000000000000000001.addr.dc1.consul",
  SRV_1,
];

test("every documented name resolves", () => {
  const dns = fixture();
  for (const [line, expected] of Object.entries({
    "web.service.consul": WEB,
    "WEB.Service.CONSUL": WEB,
    "web.service.dc1.consul": WEB,
    "web.service.dc1.dc.consul": WEB,
    "web.query.consul": WEB,
    "web.service.consul ANY": WEB,
    "web.service.consul AAAA": ["AAAA fd00::1"],
    "web.service.consul SRV": ALL_SRV,
    "v2.web.service.consul": ["A 10.0.0.7"],
    "v2.web.query.consul SRV": [SRV_1],
    "_web._tcp.service.consul SRV": ALL_SRV,
    "_web._tcp.consul SRV": ALL_SRV,
    "_web._v2.dc1.consul SRV": [SRV_1],
    "_web._v2.service.dc1.consul SRV": [SRV_1],
    "0a000007.addr.dc1.consul": ["A 10.0.0.7"],
    "fd000000000000000000000000000001.addr.consul AAAA": ["AAAA fd00::1"],
    "n1.node.consul": ["A 10.0.0.7"],
    "ns.consul": ["A 10.9.9.9"],
    "consul NS": ["NS ns.consul"],
    "consul SOA": ["SOA ns.consul hostmaster.consul 4 3600 600 86400 5"],
  })) {
    assert.deepEqual(dns.lookUp(line), expected, line);
  }
});

test("a missing name is NXDOMAIN, a missing type or an empty non-terminal is NODATA, both with the SOA", () => {
  const dns = fixture();
  const names = {
    NXDOMAIN: [
      "db.service",
      "v3.web.service",
      "a.c.web.service",
      "web",
      "web.service.dc9",
      "dc9.dc",

      "_db._tcp.service",
      "_web._v3",
      "x._web._tcp",
      "zz.addr",
      "n2.node",
      "x.n1.node",
      "db.query",
    ],
    NODATA: [
      "service",
      "query",
      "node",
      "addr",
      "dc",
      "dc1",
      "dc1.dc",
      "service.dc1",
      "service.dc1.dc",

      "_tcp",
      "_tcp.service",
      "_v2.service.dc1",
      "_web._tcp",
      "fd000000000000000000000000000001.addr",
    ],
  };
  for (const [expected, list] of Object.entries(names)) {
    for (const name of list) {
      assert.equal(dns.lookUp(`${name}.consul`), expected, name);
      const { authorities, flag_aa } = dns.query(`${name}.consul`).packet;
      assert.deepEqual(
        [flag_aa, authorities![0]!.name, authorities![0]!.type],
        [true, "consul", "SOA"],
      );
    }
  }
  assert.equal(dns.lookUp("web.service.consul TXT"), "NODATA");
  assert.equal(dns.lookUp("v2.web.service.consul AAAA"), "NODATA");
});

test("responses follow changes, and an instance without a listing is absent", () => {
  const dns = fixture();
  assert.deepEqual(dns.lookUp("v2.web.service.consul"), ["A 10.0.0.7"]);
  dns.set("kvorum/catalog/services/web/1/definition", { address: "10.0.0.7:80", tags: ["v2"] });
  dns.set("services/web/1", null);
  assert.equal(dns.lookUp("v2.web.service.consul"), "NXDOMAIN");
  dns.set("services/web/2", { address: "10.0.0.9:81" });
  assert.deepEqual(dns.lookUp("web.service.consul"), ["A 10.0.0.9"]);
  dns.set("services/web/2", null);
  dns.set("services/web/3", null);
  assert.equal(dns.lookUp("web.service.consul"), "NXDOMAIN");
});

test("duplicate addresses are merged, as are services that differ only in case", () => {
  const dns = fixture();
  dns.set("services/Web/1", { address: "10.0.0.7:90" });
  dns.set("services/web/4", { address: "[FD00:0::1]:82" });
  assert.deepEqual(dns.lookUp("web.service.consul"), WEB);
  assert.deepEqual(dns.lookUp("web.service.consul AAAA"), ["AAAA fd00::1"]);
  const { answers, packet } = dns.query("web.service.consul SRV");
  assert.equal(answers.length, 4);
  assert.deepEqual(
    packet.additionals!.map((record) => `${record.name} ${recordText(record)}`).sort(),
    [
      "0a000007.addr.dc1.consul A 10.0.0.7",
      "0a000008.addr.dc1.consul A 10.0.0.8",
      "fd000000000000000000000000000001.addr.dc1.consul AAAA fd00::1",
    ],
  );
});

test("a host name is its own SRV target, and a CNAME only if the service has no address", () => {
  const dns = fixture();
  dns.set("services/db/1", { address: "A.example.com:5432" });
  dns.set("services/db/2", { address: "b.example.com:5432" });
  dns.set("services/db/3", { address: "not..a.name:5432" });
  assert.deepEqual(dns.lookUp("db.service.consul SRV"), [
    "SRV 1 1 5432 a.example.com",
    "SRV 1 1 5432 b.example.com",
  ]);
  assert.match(String(dns.lookUp("db.service.consul")), /^CNAME [ab]\.example\.com$/);
  dns.set("services/db/4", { address: "10.0.1.1:5432" });
  assert.deepEqual(dns.lookUp("db.service.consul"), ["A 10.0.1.1"]);
  assert.equal(dns.lookUp("db.service.consul AAAA"), "NODATA");
});

test("a CNAME is followed within the zones, and a loop ends", () => {
  const dns = fixture();
  dns.set("services/alias/1", { address: "n1.node.consul:1" });
  const { answers } = dns.query("alias.service.consul").packet;
  assert.deepEqual(
    answers!.map((record) => `${record.name} ${recordText(record)}`),
    ["alias.service.consul CNAME n1.node.consul", "n1.node.consul A 10.0.0.7"],
  );
  dns.set("services/a/1", { address: "b.service.consul:1" });
  dns.set("services/b/1", { address: "a.service.consul:1" });
  assert.deepEqual(dns.lookUp("a.service.consul"), [
    "CNAME a.service.consul",
    "CNAME b.service.consul",
  ]);
});

test("a node has its agent's address and metadata", () => {
  const dns = fixture();
  dns.set("kvorum/catalog/nodes/N2", {
    address: "10.0.2.2",
    metadata: { rack: "r1", long: "x".repeat(300) },
  });
  assert.deepEqual(dns.lookUp("n2.node.dc1.consul"), ["A 10.0.2.2"]);
  assert.deepEqual(dns.lookUp("n2.node.consul TXT"), [
    `TXT long=${"x".repeat(250)},${"x".repeat(50)}`,
    "TXT rack=r1",
  ]);
  assert.deepEqual(dns.lookUp("2.2.0.10.in-addr.arpa PTR"), ["PTR n2.node.dc1.consul"]);
  dns.set("kvorum/catalog/nodes/N2", null);
  assert.equal(dns.lookUp("n2.node.consul"), "NXDOMAIN");
  assert.equal(dns.lookUp("2.2.0.10.in-addr.arpa PTR"), "REFUSED");
});

test("PTR names a known address and rejects any other", () => {
  const dns = fixture();
  const ip6 = `1.${"0.".repeat(29)}d.f.ip6.arpa PTR`;
  assert.deepEqual(dns.lookUp("7.0.0.10.in-addr.arpa PTR"), ["PTR n1.node.dc1.consul"]);
  assert.deepEqual(dns.lookUp("8.0.0.10.in-addr.arpa PTR"), ["PTR 0a000008.addr.dc1.consul"]);
  assert.deepEqual(dns.lookUp(ip6), ["PTR fd000000000000000000000000000001.addr.dc1.consul"]);
  assert.equal(dns.lookUp("8.0.0.10.in-addr.arpa A"), "NODATA");
  for (const name of ["9.0.0.10", "08.0.0.10", "0.0.10"]) {
    assert.equal(dns.lookUp(`${name}.in-addr.arpa PTR`), "REFUSED");
  }
});

test("query names fail over to the imports in order, and a lapsed import is SERVFAIL", () => {
  const dns = fixture();
  addImport(dns, "far", 1, "10.3.0.1:80");
  addImport(dns, "near", 0, "10.2.0.1:80");
  assert.deepEqual(dns.lookUp("web.service.near.consul SRV"), [
    "SRV 1 1 80 0a020001.addr.near.consul",
  ]);
  assert.deepEqual(dns.lookUp("far.node.near.consul"), ["A 10.2.0.1"]);
  assert.deepEqual(dns.lookUp("web.query.consul"), WEB);
  for (const id of [1, 2, 3]) dns.set(`services/web/${id}`, null);
  assert.equal(dns.lookUp("web.service.consul"), "NXDOMAIN");
  assert.deepEqual(dns.lookUp("web.query.consul"), ["A 10.2.0.1"]);
  assert.equal(dns.lookUp("db.query.consul"), "NXDOMAIN");
  dns.set("kvorum/catalog/imports/near/live", null);
  assert.equal(dns.lookUp("web.service.near.consul"), "SERVFAIL");
  assert.deepEqual(dns.lookUp("web.query.consul"), ["A 10.3.0.1"]);
  assert.equal(dns.lookUp("db.query.consul"), "SERVFAIL");
});

test("an unloaded or stale view yields SERVFAIL, never NXDOMAIN", () => {
  assert.equal(new DnsFixture({ isLoaded: false }).lookUp("web.service.consul"), "SERVFAIL");
  assert.equal(new DnsFixture({ isLoaded: false }).lookUp("a.sky.test"), "SERVFAIL");
  const dns = fixture();
  dns.isFresh = false;
  assert.equal(dns.lookUp("web.service.consul"), "SERVFAIL");
  assert.equal(dns.lookUp("db.service.consul"), "SERVFAIL");
});

test("tags and node names may contain dots, and their parent names exist", () => {
  const dns = new DnsFixture();
  dns.set("services/web/1", { address: "10.0.0.1:80", tags: ["V1.2.3"], node: "n1.example.org" });
  dns.set("services/web/2", { address: "10.0.0.2:80", tags: ["3"] });
  for (const name of ["v1.2.3.web.service", "v1.2.3.web.query", "n1.example.org.node.dc1"])
    assert.deepEqual(dns.lookUp(`${name}.consul`), ["A 10.0.0.1"], name);
  assert.deepEqual(dns.lookUp("3.web.service.consul"), ["A 10.0.0.2"]);
  for (const name of ["2.3.web.service", "2.3.web.query", "example.org.node"])
    assert.equal(dns.lookUp(`${name}.consul`), "NODATA", name);
  dns.set("services/web/1", null);
  for (const name of ["2.3.web.service", "example.org.node"])
    assert.equal(dns.lookUp(`${name}.consul`), "NXDOMAIN", name);
});

test("a later instance cannot redirect the name of a node that has no agent", () => {
  const dns = new DnsFixture();
  dns.set("services/db/1", { address: "10.0.0.1:80", node: "n1" });
  dns.set("services/web/1", { address: "10.0.0.2:80", node: "n1" });
  const valueBytes = Buffer.from('{"address":"10.0.0.1:81","node":"n1"}');
  const entry = { valueBytes, revision: 9, createRevision: 2, lease: null };
  dns.view.apply([{ key: "services/db/1", entry }], 9);
  assert.deepEqual(dns.lookUp("n1.node.consul"), ["A 10.0.0.1"]);
});

test("an imported node has its own address and metadata, and an unlisted copy is not served", () => {
  const dns = new DnsFixture();
  for (const key of ["dc2", "dc2/live"]) dns.set(`kvorum/catalog/imports/${key}`, {});
  const node = { address: "10.2.0.1", metadata: { rack: "r1" } };
  dns.set("kvorum/catalog/remote/dc2/web/1", {
    address: "10.2.0.7:80",
    node: "n1",
    state: { node },
  });
  const definition = { address: "10.2.0.8:80", checks: [{ type: "tcp" }] };
  dns.set("kvorum/catalog/remote/dc2/web/2", { state: { definition } });
  assert.deepEqual(dns.lookUp("web.service.dc2.consul"), ["A 10.2.0.7"]);
  assert.deepEqual(dns.lookUp("n1.node.dc2.consul"), ["A 10.2.0.1"]);
  assert.deepEqual(dns.lookUp("n1.node.dc2.consul TXT"), ["TXT rack=r1"]);
});

test("a tagged address adds only the IP version that an instance lacks, and no SRV target", () => {
  const dns = new DnsFixture();
  const register = (service: string, address: string, v4: string, v6: string) => {
    const taggedAddresses = { lan_ipv4: { Address: v4 }, lan_ipv6: { Address: v6 } };
    dns.set(`kvorum/catalog/services/${service}/1/definition`, {
      address,
      extra: { taggedAddresses },
    });
    dns.set(`services/${service}/1`, { address });
    return ["A", "AAAA"].map((type) => dns.lookUp(`${service}.service.consul ${type}`));
  };
  const both = [["A 10.0.0.7"], ["AAAA fd00::7"]];
  assert.deepEqual(register("four", "10.0.0.7:80", "10.0.0.9", "fd00::7"), both);
  assert.deepEqual(register("six", "[fd00::7]:80", "10.0.0.7", "fd00::9"), both);
  assert.deepEqual(register("wrong", "10.0.0.7:80", "", "10.0.0.9"), [both[0], "NODATA"]);
  assert.deepEqual(dns.lookUp("four.service.consul SRV"), ["SRV 1 1 80 0a000007.addr.dc1.consul"]);
});
