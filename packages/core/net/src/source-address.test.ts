import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import type { NetworkInterfaceInfo } from "node:os";
import { test } from "node:test";
import { usableSource } from "./source-address.ts";

/** A host with these addresses, on which the UDP check is inconclusive. */
const host = (...addresses: string[]) => ({
  probe: () => null,
  interfaces: () => ({ eth0: addresses.map((address) => ({ address }) as NetworkInterfaceInfo) }),
});

test("a source address is used only if the host has it, without listing the addresses", () => {
  const interfaces = () => assert.fail("the addresses were listed");
  assert.equal(usableSource("127.0.0.1", "peer", { interfaces }), "127.0.0.1");
  assert.equal(usableSource(null, "peer", { interfaces }), null);
  // Under `ip_nonlocal_bind`, the check of a foreign address is inconclusive.
  const sysctl = "/proc/sys/net/ipv4/ip_nonlocal_bind";
  const bindsAny = existsSync(sysctl) && readFileSync(sysctl, "utf8").trim() === "1";
  assert.equal(
    usableSource("203.0.113.20", "peer", bindsAny ? host("10.0.1.10") : { interfaces }),
    null,
  );
});

test("the list of addresses decides if the UDP check is inconclusive", () => {
  const listed = host("10.0.1.10", "2001:db8::1");
  for (const address of ["10.0.1.10", "2001:DB8:0::1"])
    assert.equal(usableSource(address, "peer", listed), address);
  assert.equal(usableSource("203.0.113.20", "peer", listed), null);
});

test("a source address is used if the host's addresses are unknown", () => {
  assert.equal(usableSource("10.0.1.10", "peer", host()), "10.0.1.10");
});

test("a source address is not used for a destination of the other family", () => {
  const listed = host("10.0.1.10", "2001:db8::1");
  assert.equal(usableSource("10.0.1.10", "2001:db8::2", listed), null);
  assert.equal(usableSource("2001:db8::1", "10.0.1.11", listed), null);
  assert.equal(usableSource("10.0.1.10", "10.0.1.11", listed), "10.0.1.10");
  assert.equal(usableSource("2001:db8::1", "2001:db8::2", listed), "2001:db8::1");
});
