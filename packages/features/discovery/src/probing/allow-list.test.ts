/** These tests only compare addresses. They open no connection. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { AllowList } from "./allow-list.ts";

const MEMBER_PORTS = new Set([2379]);

function denial(entries: string, ip: string, port = 80): string {
  return new AllowList(entries.split(",")).denial(ip, port, MEMBER_PORTS) ?? "allowed";
}

test("an entry covers its network and its ports", () => {
  const cases = [
    [
      "10.1.0.0/16:8000-8999",
      ["10.1.255.255", "::ffff:10.1.0.1", "::ffff:a01:1"],
      ["10.2.0.0", "::a01:1"],
    ],
    ["10.1.2.3", ["10.1.2.3"], ["10.1.2.4"]],
    ["fd00::/8:8000", ["fdff::1", "FD00:0::1"], ["fe00::1"]],
    ["[fd00::7]:8000", ["fd00::7"], ["fd00::8"]],
    ["fd00::7", ["fd00::7"], ["fd00::"]],
    ["::/0", ["2001:db8::1"], ["10.0.0.1", "::ffff:10.0.0.1"]],
  ] as const;
  for (const [entry, allowed, denied] of cases) {
    for (const ip of allowed) assert.equal(denial(entry, ip, 8000), "allowed", `${entry} ${ip}`);
    for (const ip of denied) assert.match(denial(entry, ip, 8000), /not in --health-check-allow/);
  }
  for (const port of [7999, 9000])
    assert.match(denial("10.1.0.0/16:8000-8999", "10.1.0.1", port), /not in/);
  assert.match(new AllowList([]).denial("10.0.0.1", 80, MEMBER_PORTS)!, /not in/);
});

test("restricted addresses need an entry inside their own range", () => {
  const restricted = [
    ["127.0.0.1", "127.9.9.9", "::ffff:127.0.0.1", "::1", "0.0.0.0", "0.1.2.3", "::"],
    [
      "169.254.1.1",
      "::ffff:a9fe:101",
      "fe80::1",
      "fe80::1%eth0",
      "100.100.100.200",
      "fd00:ec2::254",
    ],
    ["::7f00:1", "64:ff9b::7f00:1"],
  ].flat();
  for (const ip of restricted) {
    assert.match(denial("0.0.0.0/0,::/0,0.0.0.0/1:80,fd00::/8", ip), /needs a separate entry/, ip);
    assert.equal(denial(ip, ip), "allowed", ip);
  }
  assert.equal(denial("127.0.0.0/8", "127.0.0.2"), "allowed");
});

test("a port that members listen on needs an entry for exactly that port", () => {
  for (const entry of ["10.0.0.0/8", "10.0.0.1", "10.0.0.1:2000-3000"])
    assert.match(denial(entry, "10.0.0.1", 2379), /members listen on port 2379/);
  assert.equal(denial("10.0.0.0/8,10.0.0.1:2379", "10.0.0.1", 2379), "allowed");
  assert.match(denial("127.0.0.1,0.0.0.0/0:2379", "127.0.0.1", 2379), /members listen/);
});

test("malformed entries are rejected", () => {
  const entries = [
    "",
    "*",
    "localhost",
    "10.0.0",
    "10.0.0.0/33",
    "10.0.0.0/",
    "::/129",
    "010.0.0.1",
  ];
  for (const entry of [...entries, "10.0.0.1:0", "10.0.0.1:9-8", "10.0.0.1:65536", "10.0.0.1:http"])
    assert.throws(() => new AllowList([entry]), /is not an IP address or network/, entry);
});
