import assert from "node:assert/strict";
import { test } from "node:test";
import { isSecret } from "./secrets.ts";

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
    "run --pass x",
    "DB_PASS=x",
    "auth_pass x",
    "API key: x",
    '{"api":{"key":"x"}}',
    "kind: Secret\ndata: {a: eA==}",
    '{"kind":"Secret"}',
    [..."token=x"].join("\0"),
  ])
    assert.ok(isSecret("k", value), value);
});

test("the passwords of Redis and API keys with a version are found, also inside values", () => {
  const apiKeys = ["APIv3Key", "apiv3key", "API_V3_KEY", "api-v2-keys", "wx.api.v3.key"];
  for (const name of ["requirepass", "masterauth", "MASTER_AUTH", ...apiKeys]) {
    assert.ok(isSecret(`app/${name}`), name);
    for (const value of [`run --${name} x`, `a 1\n${name} x`, `{"${name}":"x"}`])
      assert.ok(isSecret("k", value), value);
  }
  assert.ok(isSecret("pay/api/v3/key"));
  for (const name of ["cacheV2Key", "apiV2Keyspace", "apiV3Url", "master_authority"])
    assert.ok(!isSecret(name), name);
});

test("ordinary values are not secrets", () => {
  for (const value of [
    "-----BEGIN PUBLIC KEY-----",
    "ssh://git@host:22/a",
    "http://host:80/@a",
    "max_tokens: 5",
    "# Pass the request on\nproxy_pass http://app;",
    "kind: SecretStore",
    "sort_key: a\nbypass: b",
    "Enter your password here",
    "auth: token\nport: 80",
  ])
    assert.ok(!isSecret("k", value), value);
});

test("two-word names match across any separator, and short names match as whole words", () => {
  const masked = `myapikeyid api/key api.key API__KEY private:key a/api/keys/0 DB_PASS DB_PASS_OLD dbPass
    DBPass db.pass db/pass HTTP_PROXY_PASS MYSQL_PWD APP_KEY appKey RAILS_MASTER_KEY encrypt.key jwt/key HASH_SALT`;
  for (const key of masked.split(/\s+/)) assert.ok(isSecret(key), key);
  const visible =
    "bypass sort_key SORT_KEY passenger a/passHostHeader api/keycloak app/key1 basalt key";
  for (const key of visible.split(" ")) assert.ok(!isSecret(key), key);
});

test("a stored .env file is a secret, but a property with such a name is not", () => {
  assert.ok(isSecret("a/prod.env", "A=b"));
  assert.ok(!isSecret("app.env", "production") && !isSecret("a.env.d/b", "A=b"));
});
