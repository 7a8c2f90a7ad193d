import assert from "node:assert/strict";
import { test } from "node:test";
import { parseImport } from "./import-file.ts";
import { FlattenedSecrets, isSecret } from "./secrets.ts";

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

test("a whole file holds secrets if it is a variant of .env, or a manifest in UTF-16", () => {
  const holdsSecrets = (name: string, text: string) =>
    parseImport(Buffer.from(`\ufeff${text}`, "utf16le"), name, { asKey: "k" }).holdsSecrets;
  for (const name of [".env-prod", ".env_local", ".envrc"])
    assert.ok(holdsSecrets(name, "A=b"), name);
  assert.ok(!holdsSecrets("front.envoy.yaml", "a: b"));
  assert.ok(holdsSecrets("a.yaml", "apiVersion: v1\r\nkind: Secret\r\n"));
});

test("a flattened name, flag or kind identifies only its related keys", () => {
  for (const [key, value, masked, visible] of [
    ["env/1/name", "DB_PASS", "env/1/value", "env/10/value"],
    ["env/1/name", "DB_PASS", "env/1/value/0", "env/1/valueFrom"],
    ["0/ParameterKey", "DBPassword", "0/ParameterValue", "0/ParameterKey"],
    ["args/9", "--password", "args/10", "args/11"],
    ["items/0/kind", "Secret", "items/0/data/a", "items/1/data/a"],
  ] as const) {
    const secrets = new FlattenedSecrets();
    for (const other of ["ConfigMap", "--port"]) secrets.observe(key, other);
    assert.ok(!secrets.has(masked), key);
    secrets.observe(key, value);
    assert.deepEqual([secrets.has(masked), secrets.has(visible)], [true, false], key);
  }
});
