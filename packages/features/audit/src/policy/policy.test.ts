import assert from "node:assert/strict";
import { test } from "node:test";
import type { Principal } from "@kvorum/server/extension";
import { AuditEvent, type Operation, type Verb } from "../event.ts";
import { parsePolicy } from "./parse-policy.ts";

const POLICY = `
rules:
  - users: [system, 007]
    level: none
  - prefixes: [/events/]
    level: none
  - prefixes: [/secrets/, é]
    verbs: [read, write]
    level: digest
`;
const policy = parsePolicy(Buffer.from(POLICY));
const alice: Principal = { user: "alice", auth: "token" };

function eventOf(verb: Verb, key: string, rangeEnd = "", principal: Principal | null = alice) {
  return Object.assign(new AuditEvent("grpc", "Test", verb), { key, rangeEnd, principal });
}

function levelOf(...request: Parameters<typeof eventOf>) {
  const event = eventOf(...request);
  return policy.levelOf(event, event, event.verb);
}

test("the first matching rule decides, and otherwise the default policy", () => {
  assert.equal(levelOf("write", "/secrets/a"), "digest");
  assert.equal(levelOf("write", "\xc3\xa9"), "digest");
  assert.equal(levelOf("write", "/secrets/a", "", { user: "007", auth: "basic" }), "none");
  assert.equal(levelOf("write", "/events/a"), "none");
  assert.equal(levelOf("write", "/other"), "metadata");
  assert.equal(levelOf("read", "/other"), "none");
});

test("a range or a transaction cannot hide under an excluded prefix", () => {
  assert.equal(levelOf("write", "/events/", "/events0"), "none");
  assert.equal(levelOf("write", "/events/", "/f"), "metadata");
  assert.equal(levelOf("write", "/events/", "\0"), "digest");
  assert.equal(levelOf("read", "/", "/secrets/"), "none");
  assert.equal(levelOf("read", "/", "/secrets/a"), "digest");
  const put = (key: string): Operation => ({ ...eventOf("write", key), op: "put" });
  const selects = (...failure: Operation[]) => {
    const txn = { compared: [], success: [put("/events/a")], failure, succeeded: null };
    return policy.selects(Object.assign(eventOf("write", ""), { key: null, txn }));
  };
  assert.deepEqual([selects(), selects(put("/other"))], [false, true]);
});

test("neither an account named system nor an undecided user is excluded", () => {
  assert.equal(levelOf("write", "a", "", { user: "system", auth: "internal" }), "none");
  assert.equal(levelOf("write", "a", "", { user: "system", auth: "token" }), "metadata");
  assert.equal(levelOf("write", "a", "", null), "metadata");
});

test("a policy may have a byte order mark, CRLF line endings or UTF-16 encoding", () => {
  const text = `\ufeff${POLICY.replaceAll("\n", "\r\n")}`;
  const event = eventOf("write", "\xc3\xa9");
  for (const encoding of ["utf8", "utf16le"] as const) {
    assert.equal(parsePolicy(Buffer.from(text, encoding)).levelOf(event, event, "write"), "digest");
  }
});

test("a mistake in a policy is an error that locates it", () => {
  for (const [text, message] of [
    ["", /top-level "rules:" list/],
    ["rules: []\nkind: Policy", /line 2: unknown field "kind"/],
    ["rules:\n\t- level: none", /line 2/],
    ["rules: [{level: none, level: digest}]", /unique/],
    ["rules: [{level: none}, {level: Metadata}]", /line 1: rule 2: level must be one of none, /],
    ["rules: [{users: [a]}]", /level must be one of/],
    ["rules: [{level: none, prefix: [a]}]", /unknown field "prefix"/],
    ["rules: [{level: none, users: []}]", /users must be a non-empty list/],
    ["rules: [{level: none, users: a}]", /users must be a non-empty list/],
    ["rules: [{level: none, verbs: [get]}]", /verbs\[0\] must be one of/],
    ["rules: [{level: metadata, prefixes: [/a/*]}]", /wildcards are not supported/],
  ] as const) {
    assert.throws(() => parsePolicy(Buffer.from(text)), message, text);
  }
});

test("an excluded prefix hides a permission change only if the rule lists the verb auth", () => {
  assert.equal(levelOf("auth", "/events/", "/events0"), "metadata");
  assert.equal(levelOf("auth", "/events/", "", { user: "007", auth: "basic" }), "none");
  const explicit = parsePolicy(
    Buffer.from("rules: [{prefixes: [/e], verbs: [auth], level: none}]"),
  );
  const event = eventOf("auth", "/e");
  assert.equal(explicit.levelOf(event, event, "auth"), "none");
});
