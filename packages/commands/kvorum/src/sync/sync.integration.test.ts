import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { addRecord, readRecords } from "@kvorum/feature-kit/command";
import { TemporaryDirectory } from "@kvorum/testkit";
import {
  clusterFlags,
  enableAuth,
  printedCommand,
  runKvorum,
  startTestMember,
} from "@kvorum/testkit/features";

const schemaOf = (...required: string[]): string =>
  JSON.stringify({
    required,
    properties: Object.fromEntries(required.map((name) => [name, true])),
    additionalProperties: false,
  });
const FILES = {
  "kvorum.yaml": `
access: access.yaml
schemas: { config/db/: db.json }
keys:
  - { prefix: config/, from: documents }
  - { prefix: settings/, from: settings, flatten: true }
`,
  "access.yaml": "roles: {shop: {}}\nusers: {shop: {roles: [shop], certificate: true}}",
  "db.json": schemaOf("host"),
  "documents/db/orders.json": '{"host":"s3cret"}',
  "settings/shop.yaml": "db: {password: s3cret}",
};
/** Neither schema accepts the other's value. */
const NEW_FIELD = {
  "db.json": schemaOf("host", "port"),
  "documents/db/orders.json": '{"host":"s3cret","port":1}',
};
const NEW_USER = { "access.yaml": "users: {other: {certificate: true}}" };

function folderOf(t: TestContext, url = "") {
  const directory = TemporaryDirectory.create({ name: "sync" });
  t.after(() => directory.remove());
  const { path } = directory;
  const write = (files: Record<string, string>): void => {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(path, name)), { recursive: true });
      writeFileSync(join(path, name), text);
    }
  };
  const env = { ETCDCTL_ENDPOINTS: url, ETCDCTL_COMMAND_TIMEOUT: "2m", PASSWORD: "s3cret" };
  const kvorum = async (words: string[]): Promise<string> => {
    const { exit, stdout, stderr } = await runKvorum(words, { env });
    assert.doesNotMatch(stdout + stderr, /s3cret|show-secrets/);
    return `${exit} ${stdout}${stderr}`;
  };
  write(FILES);
  return {
    path,
    env,
    write,
    kvorum,
    sync: (...words: string[]) => kvorum(["sync", path, ...words]),
  };
}

async function syncedMember(t: TestContext) {
  const { etcd, url } = await startTestMember(t);
  const folder = folderOf(t, url);
  assert.match(await folder.sync("--apply"), /^0 .*now matches/s);
  const keys = async () => (await etcd.getAll({ prefix: "" })).map(({ key }) => key);
  const state = async () => [
    await etcd.getAll({ prefix: "" }),
    await etcd.auth.users(),
    await readRecords(etcd.client, "schemas"),
  ];
  return { ...folder, etcd, keys, state };
}

test("--offline finds the errors of a folder", async (t) => {
  const { write, sync } = folderOf(t);
  assert.equal(await sync("--offline", "--prune"), "0 The folder is valid.\n");
  assert.match(await sync("--offline", "--apply"), /^128 /);
  const manifest = (text: string) => ({ "kvorum.yaml": text });
  const item = "{prefix: config/, from: documents}";
  for (const [files, message] of [
    [manifest("# nothing"), /lists none of/],
    [manifest("schema: {}"), /unknown field "schema"/],
    [manifest("schemas:"), /schemas has no value/],
    [manifest("schemas: {config/db/: {from: db.json, values: xml}}"), /json or yaml/],
    [manifest("keys: [{prefix: config, from: documents}]"), /keys\[0\].prefix must end with/],
    [manifest("keys: [{prefix: kvorum/catalog/, from: documents}]"), /belong to Kvorum/],
    [manifest("keys: [{prefix: a/, from: ''}]"), /from is empty/],
    [manifest("keys: [{prefix: a/, from: settings/shop.yaml}]"), /`flatten: true`/],
    [manifest(`keys: [${item}, ${item}]`), /repeats an earlier prefix/],
    [manifest(`keys: [${item}, {prefix: config/db/, from: settings}]`), /a longer prefix/],
    [{ ...manifest(`keys: [${item}]`), "documents/db/orders.json": "{" }, /is not valid JSON/],
    [{ "db.json": NEW_FIELD["db.json"] }, /"config\/db\/orders.json" violates .*port/],
    [{ "db.json": '{"requird": []}' }, /db.json: unknown keyword/],
    [{ "access.yaml": "users: {a: {roles: [typo]}}" }, /does not define/],
    [{ "access.yaml": "users: {root: {roles: []}}" }, /must keep the role root/],
  ] as const) {
    write({ ...FILES, ...files });
    const output = await sync("--offline", "--prune");
    assert.match(output, /^1 /);
    assert.match(output, message);
  }
});

test("a schema changes together with its values, and an invalid final state changes nothing", async (t) => {
  const { etcd, write, sync, kvorum, state, path } = await syncedMember(t);
  assert.equal(await etcd.get("settings/shop/db/password"), "s3cret");
  assert.match(await sync("--prune", "--check"), /^0 /);
  await etcd.put("config/db/manual", '{"host":"a"}');
  await kvorum(["schema", "set", "config/", join(path, "db.json")]);
  write({ ...NEW_FIELD, ...NEW_USER });
  const before = await state();
  const output = await sync("--apply");
  assert.match(output, /^1 .*violates the schema of "config\/".*nothing was changed/s);
  assert.match(output, /in the cluster, the value of "config\/db\/manual" violates/);
  assert.match(await sync("--prune", "--check"), /^7 /);
  assert.match(await sync("--prune"), /^0 .*Plan: 3 access changes, 2 schema changes, 2 key/s);
  assert.deepEqual(await state(), before);

  const result = JSON.parse((await sync("--prune", "--apply", "-w", "json")).slice(2));
  assert.deepEqual([result.applied, result.keys.written], [true, 2]);
  assert.match(await sync("--prune", "--check"), /^0 /);
  await assert.rejects(etcd.put("config/db/old", '{"host":"a"}'), /violates/);
});

test("a prune keeps omitted parts, nested prefixes, revocations and a joining member's user", async (t) => {
  const { etcd, write, sync, keys, state } = await syncedMember(t);
  await addRecord(etcd.client, "revocations", "kept");
  for (const name of ["join-m4", "join-shop", "stale"]) await etcd.auth.addUser(name, null);
  await etcd.auth.grantRole("join-m4", "root");
  await etcd.auth.grantRole("join-shop", "shop");
  for (const key of ["config/stale", "other"]) await etcd.put(key, "1");
  const [, ...rest] = await state();
  write({
    "kvorum.yaml": `keys: [{prefix: config/, from: documents}, {prefix: config/app/, from: app.env}]`,
    "app.env": "A=1",
  });
  assert.match(await sync("--prune", "--apply"), /^0 /);
  assert.match(await sync("--prune", "--check"), /^0 /);
  assert.deepEqual((await state()).slice(1), rest);
  write({ "kvorum.yaml": "access: access.yaml" });
  assert.match(await sync("--prune", "--apply"), /^0 .*join-m4 is kept/s);
  assert.deepEqual(await etcd.auth.users(), ["join-m4", "shop"]);
  assert.deepEqual(await readRecords(etcd.client, "revocations"), ["kept"]);
  assert.deepEqual(await keys(), [
    "config/app/A",
    "config/db/orders.json",
    "other",
    "settings/shop/db/password",
  ]);
});

test("a prune of every key needs the plan's command, which rejects later changes", async (t) => {
  const { etcd, write, sync, kvorum, state, path } = await syncedMember(t);
  rmSync(join(path, "settings/shop.yaml"));
  write({ "settings/store.yaml": "a: 1", ...NEW_USER });
  const output = await sync("--prune", "--apply");
  assert.match(output, /^1 .*would delete every key under settings\/.*needs a review/s);
  const command = printedCommand(output);
  write({ "access.yaml": FILES["access.yaml"] });
  assert.match(await kvorum(command), /^1 .*the folder has changed/s);
  write(NEW_USER);
  await etcd.put("config/late", "1");
  const before = await state();
  assert.match(await kvorum(command), /^1 .*since changed config\/late.*nothing was changed/s);
  assert.deepEqual(await state(), before);
  assert.match(await kvorum(printedCommand(await sync("--prune"))), /^0 .*now matches/s);
});

test("a rerun finishes an interrupted sync, and the prefix always has a schema", async (t) => {
  const { etcd, write, sync, path, env } = await syncedMember(t);
  write(NEW_FIELD);
  const terminal = new ScriptedTerminal({ env });
  const writeOut = terminal.writeOut.bind(terminal);
  t.mock.method(terminal, "writeOut", (text: string) => {
    writeOut(text);
    if (text.startsWith("Plan:")) terminal.interrupt();
  });
  assert.equal((await runKvorum(["sync", path, "--apply"], { terminal })).exit, 5);
  // The state after the first write of an update.
  const schema: unknown = JSON.parse(NEW_FIELD["db.json"]);
  const rule = { prefix: "config/db/", values: "json", version: 2, schema };
  await addRecord(etcd.client, "schemas", JSON.stringify(rule));
  assert.match(await sync("--apply"), /^0 /);
  assert.deepEqual(await readRecords(etcd.client, "schemas"), [JSON.stringify(rule)]);
  write({ "kvorum.yaml": "schemas: {config/: db.json}" });
  assert.match(await sync("--prune"), /create schema config\/\ndelete schema config\/db\//);
});

test("the caller's password changes last, and keys alone need no root role", async (t) => {
  const { etcd, write, sync, kvorum, path } = await syncedMember(t);
  await enableAuth(etcd);
  await kvorum(["schema", "set", "alice/db/", join(path, "db.json"), "--user=root:pw"]);
  write({ ...NEW_FIELD, "access.yaml": "users: {root: {roles: [root], passwordEnv: PASSWORD}}" });
  assert.match(await sync("--apply", "--user=root:pw"), /^0 .*set password.*now matches/s);
  assert.match(await sync("--check", "--user=root:s3cret"), /^0 /);
  write({ "kvorum.yaml": "keys: [{prefix: alice/, from: documents}]" });
  assert.match(await sync("--user=alice:secret"), /^1 .*violates the schema of "alice\/db\/"/s);
  write({ "documents/db/orders.json": FILES["documents/db/orders.json"] });
  assert.match(await sync("--apply", "--user=alice:secret"), /^0 .*Wrote 1 key/s);
});

test("a member that is down does not stop a sync, but one that cannot enforce schemas does", async (t) => {
  const flags = await clusterFlags(3);
  const start = (at: number) => startTestMember(t, { flags: flags[at]! });
  const [{ etcd, url }] = await Promise.all([start(0), start(1)]);
  const { write, sync } = folderOf(t, url);
  assert.match(await sync("--apply"), /^0 .*now matches.*Warning: .* does not respond/s);
  await startTestMember(t, { flags: flags[2]!, extensions: [] });
  write({ ...NEW_FIELD, ...NEW_USER });
  assert.match(await sync("--apply"), /^1 .*nothing was changed.*m2 runs Go etcd/s);
  assert.deepEqual(await etcd.auth.users(), ["shop"]);
});
