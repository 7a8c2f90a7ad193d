import assert from "node:assert/strict";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "@kvorum/base/testing";
import { Pki, pairOf } from "@kvorum/net/testing";
import { environmentOptions } from "./environment-options.ts";
import type { EtcdOptions } from "./options.ts";

const optionsOf = (variables: Record<string, string>, overrides: EtcdOptions = {}) =>
  environmentOptions(
    Object.fromEntries(Object.entries(variables).map(([name, text]) => [`ETCDCTL_${name}`, text])),
    overrides,
  );

test("etcdctl's variables become options, and given options take precedence", () => {
  assert.deepEqual(optionsOf({ ENDPOINTS: "" }), {});
  const variables = {
    ENDPOINTS: "a:1,b:1",
    USER: "app:p:w",
    COMMAND_TIMEOUT: "1m",
    DIAL_TIMEOUT: "3s",
  };
  const common = { endpoints: "a:1,b:1", timeoutMs: 60_000, connectTimeoutMs: 3000 };
  assert.deepEqual(optionsOf(variables), { ...common, user: "app", password: "p:w" });
  assert.deepEqual(optionsOf(variables, { token: "t", timeoutMs: null }), {
    ...common,
    token: "t",
    timeoutMs: null,
  });
  assert.deepEqual(optionsOf({ USER: "app", PASSWORD: "pw" }), { user: "app", password: "pw" });
  assert.deepEqual(optionsOf({ INSECURE_TRANSPORT: "false" }), {
    tls: { rejectUnauthorized: true },
  });
  assert.equal(optionsOf({ ENDPOINTS: "http://a:1", CACERT: "missing" }).tls, undefined);
});

test("an unusable variable is an error", () => {
  for (const [variables, message] of [
    [{ USER: "app" }, /needs a password/],
    [{ DIAL_TIMEOUT: "3" }, /ETCDCTL_DIAL_TIMEOUT/],
    [{ DISCOVERY_SRV: "example.com" }, /Etcd\.discover\(\)/],
    [{ CACERT: "missing.crt" }, /missing\.crt/],
  ] as const) {
    assert.throws(() => optionsOf(variables), message);
  }
});

test("a renewed certificate is used once its key has been replaced too", (t) => {
  const folder = temporaryDirectory(t);
  const write = (name: string, pem: string | Uint8Array) => {
    writeFileSync(join(folder, "new"), pem);
    renameSync(join(folder, "new"), join(folder, name));
    return join(folder, name);
  };
  const pki = new Pki("of the test");
  const root = pki.root();
  const [first, second] = [pairOf(pki.leaf(root)), pairOf(pki.leaf(root))];
  const { tls } = optionsOf({ CERT: write("cert", first.cert), KEY: write("key", first.key) });
  const used = () => Buffer.from(tls!.cert!).toString().trim();
  write("cert", second.cert);
  assert.equal(used(), String(first.cert).trim());
  write("key", second.key);
  assert.equal(used(), String(second.cert).trim());
});
