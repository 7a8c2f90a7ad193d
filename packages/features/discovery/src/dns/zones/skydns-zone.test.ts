import assert from "node:assert/strict";
import { test } from "node:test";
import { DnsFixture } from "../testing/dns-fixture.ts";
import { SkydnsZone } from "./skydns-zone.ts";

test("a name stands for its subtree, and disappears with its last key", () => {
  const dns = new DnsFixture();
  dns.set("/skydns/test/sky/db/east/1", { host: "10.0.0.1" });
  dns.set("/skydns/test/sky/db/west/1", { Host: "10.0.0.2", ttl: 60 });
  dns.set("/skydns/test/skyline/db", { host: "10.0.0.3" });
  assert.deepEqual(dns.lookUp("db.sky.test"), ["A 10.0.0.1", "A 10.0.0.2"]);
  assert.deepEqual(dns.lookUp("1.west.db.sky.test"), ["A 10.0.0.2"]);
  assert.equal(dns.lookUp("db.sky.test AAAA"), "NODATA");
  dns.set("/skydns/test/sky/db/west/1", null);
  assert.deepEqual(dns.lookUp("db.sky.test"), ["A 10.0.0.1"]);
  assert.equal(dns.lookUp("west.db.sky.test"), "NXDOMAIN");
  assert.deepEqual(dns.lookUp("sky.test NS"), ["NS ns.dns.sky.test"]);
  assert.deepEqual(dns.lookUp("ns.dns.sky.test"), ["A 10.9.9.9"]);
  assert.equal(dns.lookUp("dns.sky.test"), "NODATA");
});

test("an invalid value is reported, and removes only its own record", () => {
  const dns = new DnsFixture();
  dns.set("/skydns/test/sky/db/1", { host: "10.0.0.1" });
  for (const value of [{ host: 5 }, { host: "a b" }, { host: "10.0.0.2", port: 70_000 }, []]) {
    dns.set("/skydns/test/sky/db/2", { host: "10.0.0.2" });
    assert.throws(() => dns.set("/skydns/test/sky/db/2", value), /must be|not a JSON object/);
    assert.deepEqual(dns.lookUp("db.sky.test"), ["A 10.0.0.1"]);
  }
});

test("a host name in a reverse zone is a PTR record", () => {
  const zone = new SkydnsZone({
    name: "10.in-addr.arpa",
    serverAddresses: [],
    ttl: 0,
    revision: () => 1,
  });
  zone.isLoaded = true;
  zone.set("/skydns/arpa/in-addr/10/0/0/7", '{"host":"db.example.com."}');
  const sets = zone.lookup(["7", "0", "0"]);
  assert.ok(typeof sets === "object");
  assert.equal(sets.get("PTR")?.[0]?.target?.name, "db.example.com");
});
