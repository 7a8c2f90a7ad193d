import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress } from "./address.ts";
import { decodeDefinition, listingOf, parseDefinition } from "./definition.ts";
import { MAX_TEXT_LENGTH, MAX_VALUE_BYTES } from "./limits.ts";
import { decodeListing, encodeListing } from "./listing.ts";
import { decodeSecrets } from "./secrets.ts";

test("listings of other frameworks are read", () => {
  const cases = [
    ['{"address":"10.0.0.7:80","metadata":{"zone":"a","count":1}}', "10.0.0.7:80", { zone: "a" }],
    ['{"Op":0,"Addr":"[fd00::7]:80","Metadata":null}', "[fd00::7]:80", {}],
    ['{"host":"fd00::7","port":80,"ttl":60}', "[fd00::7]:80", {}],
    ['{"host":"db.example.com"}', "db.example.com", {}],
    ["10.0.0.7:80", "10.0.0.7:80", {}],
    ['{"id":"1","endpoints":["grpc://10.0.0.7:9000?isSecure=false"]}', "10.0.0.7:9000", {}],
    [
      '{"endpoints":[],"nodes":[{"address":"10.0.0.7:80","metadata":{"a":"b"}}]}',
      "10.0.0.7:80",
      { a: "b" },
    ],
  ] as const;
  for (const [text, address, metadata] of cases) {
    const listing = decodeListing(text);
    assert.deepEqual([formatAddress(listing), listing.metadata], [address, metadata]);
  }
  for (const text of ["", "{", "{}", "[]", '{"address":7}', "moved to zone b", "a:99999"])
    assert.throws(() => decodeListing(text), Error, text);
});

test("a definition and its listing survive encoding", () => {
  const checks = [
    { type: "http", url: "/health" },
    { type: "tcp" },
    { type: "tcp", address: "b:2" },
  ];
  const metadata = JSON.parse('{"__proto__":"x"}');
  const definition = parseDefinition({ address: "[fd00::7]:80", tags: ["v2"], metadata, checks });
  assert.deepEqual(decodeDefinition(JSON.stringify({ ...definition, newField: 1 })), definition);
  assert.deepEqual(
    definition.checks.map(({ id }) => id),
    ["http", "tcp", "tcp-2"],
  );
  assert.match(JSON.stringify(definition), /"url":"http:\/\/\[fd00::7\]:80\/health"/);
  assert.deepEqual(decodeListing(encodeListing(listingOf(definition))), listingOf(definition));
});

test("invalid checks are rejected with the path of the field", () => {
  const http = { type: "http", url: "/" };
  const cases = [
    [[{ type: "icmp" }], /checks\[0\].type must be one of/],
    [[{ type: "command" }], /only by kvorum agent/],
    [[{ type: "ttl" }], /checks\[0\].ttlSeconds is required/],
    [[{ type: "tcp", intervalMs: 5 }], /intervalMs must be an integer from 1000/],
    [[{ type: "tcp", address: "a" }], /needs a port/],
    [[{ ...http, method: "DELETE" }], /must be one of GET, HEAD/],
    [[{ ...http, url: "file:///a" }], /must be an http or https URL/],
    [[{ ...http, url: "http://user:pw@a/" }], /must not contain credentials/],
    [[{ ...http, headers: { "Content-Length": "5" } }], /cannot set "Content-Length"/],
    [[{ ...http, headers: { A: "b\r\nC: d" } }], /must be printable ASCII/],
    [[http, { type: "tcp", id: "http" }], /checks\[1\].id "http" is used by another check/],
    [new Array(9).fill(http), /at most 8 items/],
  ] as const;
  for (const [checks, message] of cases)
    assert.throws(() => parseDefinition({ address: "a:1", checks }), message);
});

test("a stored definition is unreadable if its listing would be", () => {
  const tags = Array.from({ length: 127 }, () => "t".repeat(MAX_TEXT_LENGTH));
  const encode = (last: string) => JSON.stringify({ address: "a:1", tags: [...tags, last] });
  assert.equal(decodeDefinition(encode("")).tags.length, 128);
  const largest = encode("t".repeat(MAX_VALUE_BYTES - encode("").length));
  assert.throws(() => decodeDefinition(largest), /the listing would be larger/);
});

test("stored values of definition version 2 stay readable", () => {
  const http =
    '"id":"h","name":"","notes":"","initialState":"critical","type":"http","method":"POST","intervalMs":5000,"timeoutMs":2000,"failuresBeforeCritical":2,"successesBeforePassing":2';
  const { checks, needsAgent } = decodeDefinition(
    `{"version":2,"address":"a:1","needsAgent":true,"checks":[{${http},"url":"http://a:1/","headers":{},"hasSecrets":true},{"id":"s","type":"static","initialState":"warning","reason":"r"}]}`,
  );
  assert.deepEqual([needsAgent, checks.map(({ type }) => type)], [true, ["http", "static"]]);
  assert.match(JSON.stringify(checks), /"method":"POST".*"hasSecrets":true.*"reason":"r"/);
  const secrets = decodeSecrets(
    `{"checks":[{${http},"url":"http://a:1/?k","headers":{"A":"b"},"body":"c"}]}`,
  );
  assert.match(JSON.stringify(secrets), /\?k".*"headers":{"A":"b"}.*"body":"c"/);
});
