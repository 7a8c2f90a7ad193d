import assert from "node:assert/strict";
import { test } from "node:test";
import { chooseAddress } from "./host-address.ts";

const HOST = (
  [
    ["lo", "127.0.0.1", 8],
    ["docker0", "172.17.0.1", 16],
    ["eth0", "fe80::1", 64],
    ["eth0", "10.0.0.7", 24],
    ["eth1", "2a00::7", 64],
    ["eth1", "11.0.0.7", 24],
  ] as const
).map(([name, address, prefixLength]) => ({
  name,
  address,
  prefixLength,
  hasDefaultRoute: name === "eth0",
}));

const bound = (bind: string, all = HOST) =>
  chooseAddress({ advertise: "", bind }, all, assert.fail);

test("advertise_addr takes precedence, then bind_addr, then the only private address", () => {
  assert.equal(
    chooseAddress({ advertise: "10.1.1.1", bind: "10.2.2.2" }, HOST, assert.fail),
    "10.1.1.1",
  );
  assert.equal(bound("10.2.2.2"), "10.2.2.2");
  assert.equal(bound("0.0.0.0", HOST.slice(2)), "10.0.0.7");
  assert.equal(bound("", HOST.slice(4)), "11.0.0.7");
  assert.equal(bound("[::]"), "2a00::7");
  assert.throws(() => bound(""), /several addresses \(172.17.0.1, 10.0.0.7\).*--advertise/);
  assert.throws(() => bound("", []), /no address/);
});

test("a template selects an address", () => {
  for (const [pipeline, address] of [
    ["GetPrivateIP", "10.0.0.7"],
    ["GetPublicIP", "11.0.0.7"],
    ["GetInterfaceIP `eth1`", "11.0.0.7"],
    ['GetPrivateInterfaces | include "network" "172.16.0.0/12" | attr "address"', "172.17.0.1"],
    ['GetDefaultInterfaces|exclude "type" "IPv6"|join "address" " "', "10.0.0.7"],
    [
      'GetAllInterfaces | include "name" "^eth" | include "flags" "forwardable" | attr "address"',
      "10.0.0.7",
    ],
    ['GetAllInterfaces | sort "-name,type" | offset 1 | limit 1 | attr "address"', "11.0.0.7"],
  ])
    assert.equal(bound(`{{ ${pipeline} }}`), address, pipeline);
  assert.throws(() => bound('{{ GetInterfaceIP "wg0" }}'), /selects no address/);
  assert.throws(() => bound("{{ GetPrivateIPs }}"), /several addresses/);
  assert.throws(() => bound('{{ GetInterfaceIP "(" }}'), /invalid string, pattern/);
});

test("an unsupported template is an error only if the host has a choice", () => {
  assert.throws(() => bound("{{ math }}"), /"math" is not supported/);
  const lines: string[] = [];
  assert.equal(
    chooseAddress({ advertise: "{{ math }}", bind: "" }, HOST.slice(0, 2), (line) =>
      lines.push(line),
    ),
    "172.17.0.1",
  );
  assert.match(lines.join(), /only address/);
});

test("a host with one IPv4 address uses it if bind_addr cannot be applied", () => {
  const host = [HOST[3]!, HOST[4]!, { ...HOST[4]!, address: "2a00::8" }];
  for (const bind of ['{{ GetInterfaceIP "wg0" }}', "::", "10.0.0.9:8301"]) {
    const lines: string[] = [];
    assert.equal(
      chooseAddress({ advertise: "", bind }, host, (line) => lines.push(line)),
      "10.0.0.7",
    );
    assert.match(lines.join(), /only address/);
  }
  assert.throws(
    () => chooseAddress({ advertise: "10.0.0.9:1", bind: "" }, host, assert.fail),
    /port/,
  );
});
