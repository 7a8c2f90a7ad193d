import assert from "node:assert/strict";
import type { NetworkInterfaceInfo } from "node:os";
import { test } from "node:test";
import { usableSource } from "./source-address.ts";

const host =
  (...addresses: string[]) =>
  () => ({ eth0: addresses.map((address) => ({ address }) as NetworkInterfaceInfo) });

test("a source address is used only if the host has it", () => {
  const interfaces = host("10.0.1.10", "2001:db8::1");
  for (const address of ["10.0.1.10", "2001:DB8:0::1", "127.0.0.2"])
    assert.equal(usableSource(address, "peer", interfaces), address);
  assert.equal(usableSource("203.0.113.20", "peer", interfaces), null);
  assert.equal(usableSource(null, "peer", interfaces), null);
});

test("a source address is used if the host's addresses are unknown", () => {
  assert.equal(usableSource("10.0.1.10", "peer", host()), "10.0.1.10");
});

test("a source address is used if it is local but not listed", () => {
  assert.equal(usableSource("127.0.0.1", "peer", host("10.0.1.10")), "127.0.0.1");
});

test("a source address is not used for a destination of the other family", () => {
  const interfaces = host("10.0.1.10", "2001:db8::1");
  assert.equal(usableSource("10.0.1.10", "2001:db8::2", interfaces), null);
  assert.equal(usableSource("2001:db8::1", "10.0.1.11", interfaces), null);
  assert.equal(usableSource("10.0.1.10", "10.0.1.11", interfaces), "10.0.1.10");
  assert.equal(usableSource("2001:db8::1", "2001:db8::2", interfaces), "2001:db8::1");
});
