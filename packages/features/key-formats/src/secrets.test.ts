import assert from "node:assert/strict";
import { test } from "node:test";
import { containsSecret } from "./secrets.ts";

test("private keys, URLs with passwords and secret settings are found", () => {
  const keys = ["", "RSA ", "OPENSSH "].map((kind) => `-----BEGIN ${kind}PRIVATE KEY-----\nx`);
  for (const value of [
    ...keys,
    ...keys.map((key) => btoa(key)),
    "redis://:x@db",
    "postgres://a@b:x/y@db",
    "shop:x@tcp(db)/shop",
    "jdbc:mysql://db?user=a&password=x",
    "a: 1\ndb.password : x",
    '{"apiKey":"x"}',
    '"{\\"token\\":1}"',
    "SECRET_KEY_BASE=x",
    "<password>x</password>",
    '<add key="Password" value="x"/>',
    "- name: DB_PASSWORD\n  value: x",
    "a 1\n password x",
    "run --token x",
    [..."token=x"].join("\0"),
  ])
    assert.ok(containsSecret(value), value);
});

test("ordinary values are not secrets", () => {
  for (const value of [
    "-----BEGIN PUBLIC KEY-----",
    "ssh://git@host:22/a",
    "http://host:80/@a",
    "max_tokens: 5",
    "Enter your password here",
    "auth: token\nport: 80",
  ])
    assert.ok(!containsSecret(value), value);
});
