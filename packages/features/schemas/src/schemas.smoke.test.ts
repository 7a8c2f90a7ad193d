import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { addRecord } from "@kvorum/feature-kit/command";
import { extensions } from "@kvorum/features";
import { Etcd } from "@kvorum/library";
import { freePorts, TemporaryDirectory } from "@kvorum/testkit";
import { clusterFlags, enableAuth, runKvorum, startTestMember } from "@kvorum/testkit/features";
import { recordOf } from "./rule.ts";

const SCHEMA = "type: object\nproperties:\n  port: {type: integer}\n";
const [GOOD, BAD] = ['{"port":1}', '{"port":"s3cret"}'];
const VIOLATION =
  /the value of "\w+\/.*" violates the schema of "\w+\/": field "\/port" must be integer \(type\)/;

function commands(t: TestContext, url: string) {
  const directory = TemporaryDirectory.create({ name: "schemas" });
  t.after(() => directory.remove());
  const write = (name: string, text: string) => {
    mkdirSync(join(directory.path, name, ".."), { recursive: true });
    writeFileSync(join(directory.path, name), text);
    return join(directory.path, name);
  };
  const kvorum = async (...words: string[]) => {
    const { exit, stdout, stderr } = await runKvorum([...words, `--endpoints=${url}`]);
    return `${exit} ${stdout}${stderr}`;
  };
  return { write, kvorum, file: write("schema.yaml", SCHEMA) };
}

test("a value that violates a schema is rejected on every API, whatever its size", async (t) => {
  const consul = `http://127.0.0.1:${await freePorts(1)}`;
  const flags = ["--enable-plain-api", `--listen-consul-urls=${consul}`];
  const { etcd, url } = await startTestMember(t, { flags });
  const { kvorum, file } = commands(t, url);
  for (const prefix of ["app/", "consul/"])
    assert.match(await kvorum("schema", "set", prefix, file), /^0 .*any client can change/s);
  await etcd.raw.kv.deleteRange({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });

  const rejection = { status: 3, message: VIOLATION, outcome: "did not happen" };
  for (const padding of [0, 100_000]) {
    await etcd.put("app/k", GOOD.padEnd(padding));
    await assert.rejects(etcd.put("app/k", BAD.padEnd(padding)), rejection);
  }
  const put = (key: string, value: string) => ({
    requestPut: { key: Buffer.from(key), value: Buffer.from(value) },
  });
  const nested = { requestTxn: { failure: [put("app/k", BAD)] } };
  await assert.rejects(etcd.raw.kv.txn({ success: [put("other", "1"), nested] }), rejection);
  await using lease = await etcd.lease(60);
  const elect = async (verb: string, body: object) =>
    await (
      await fetch(`${url}/v3/election/${verb}`, { method: "POST", body: JSON.stringify(body) })
    ).text();
  const campaign = { name: btoa("app/leader"), lease: String(lease.id) };
  assert.match(await elect("campaign", { ...campaign, value: btoa(BAD) }), /must be integer/);
  const { leader } = JSON.parse(await elect("campaign", campaign));
  assert.match(await elect("proclaim", { leader, value: btoa(BAD) }), /must be integer/);
  await etcd.raw.kv.put({ key: Buffer.from("app/k"), ignoreValue: true });

  const gateway = JSON.stringify({ key: btoa("app/k"), value: btoa(BAD) });
  for (const [method, target, body] of [
    ["PUT", `${url}/api/v1/keys/app/k`, BAD],
    ["POST", `${url}/v3/kv/put`, gateway],
    ["PUT", `${consul}/v1/kv/k?flags=7`, BAD],
  ] as const) {
    const response = await fetch(target, { method, body });
    const text = await response.text();
    assert.equal(response.status, 400, target);
    assert.match(text, /must be integer/);
    assert.doesNotMatch(text, /s3cret/);
  }
  assert.equal(
    (await fetch(`${consul}/v1/kv/k?flags=7`, { method: "PUT", body: GOOD })).status,
    200,
  );
  assert.deepEqual([await etcd.get("other"), (await etcd.get("app/k"))?.trim()], [null, GOOD]);
});

test("set checks the stored values, and check, list and delete follow it", async (t) => {
  const { etcd, url } = await startTestMember(t);
  const { kvorum, file, write } = commands(t, url);
  await etcd.put("app/old", BAD);
  assert.match(
    await kvorum("schema", "set", "app/", file),
    /^1 app\/old: field "\/port".*--force/s,
  );
  assert.match(await kvorum("schema", "list"), /^0 There are no schemas/);
  assert.match(await kvorum("schema", "check", "app/", file), /^1 app\/old/);
  assert.match(await kvorum("schema", "set", "app/", file, "--force"), /^0 .*Set the schema/s);
  assert.match(await kvorum("schema", "set", "app/", file, "--force"), /^0 .*is unchanged/s);
  assert.match(await kvorum("schema", "check"), /^1 .*found 1 violation/s);

  const any = write("any.json", "\uFEFF{}");
  assert.match(await kvorum("schema", "set", "app/", any, "--values=yaml"), /^0 /);
  assert.equal((await etcd.raw.auth.roleGet({ role: "kvorum-schemas" })).perm.length, 1);
  await etcd.put("app/k", "port: text");
  await assert.rejects(etcd.put("app/k", "a: ["), /not valid YAML/);
  assert.match(await kvorum("schema", "delete", "app/"), /^0 /);
  await etcd.put("app/k", "a: [");
  assert.match(await kvorum("schema", "delete", "app/"), /^1 .*has no schema/);
  assert.match(await kvorum("schema", "set", "app/", write("bad.json", "{")), /^1 .*bad\.json/);
});

test("an import writes nothing if a value violates a schema, or breaks valid JSON", async (t) => {
  const { etcd, url } = await startTestMember(t);
  const { kvorum, file, write } = commands(t, url);
  await kvorum("schema", "set", "app/", file);
  const folder = join(write("config/a.json", GOOD), "..");
  const deploy = (prefix: string, ...more: string[]) =>
    kvorum("import", folder, "--prefix", prefix, ...more);
  assert.match(await deploy("plain/", "--apply"), /^0 /);
  write("config/b.json", BAD);
  for (const more of [[], ["--apply"]]) {
    const output = await deploy("app/", ...more);
    assert.match(output, /^1 /);
    assert.match(output, VIOLATION);
  }
  write("config/a.json", '{"port":1,}');
  assert.match(await deploy("plain/", "--apply"), /^1 .*"plain\/a.json" holds valid JSON/s);
  assert.deepEqual(
    (await etcd.getAll({ prefix: "" })).map(({ value }) => value),
    [GOOD],
  );
});

test("only root changes schemas, and only a permitted user learns about one", async (t) => {
  const { etcd, url } = await startTestMember(t);
  const { kvorum, file, write } = commands(t, url);
  await enableAuth(etcd);
  for (const prefix of ["alice/", "bob/"])
    assert.doesNotMatch(
      await kvorum("schema", "set", prefix, file, "--user=root:pw"),
      /^1|any client/,
    );
  assert.match(
    await kvorum("schema", "delete", "alice/", "--user=alice:secret"),
    /permission denied/,
  );
  using alice = new Etcd({ endpoints: [url], user: "alice", password: "secret" });
  for (const padding of [0, 100_000]) {
    await alice.put("alice/k", GOOD.padEnd(padding));
    await assert.rejects(alice.put("alice/k", BAD.padEnd(padding)), VIOLATION);
    await assert.rejects(alice.put("bob/k", BAD.padEnd(padding)), { code: "PermissionDenied" });
    await assert.rejects(etcd.put("bob/k", BAD.padEnd(padding)), { code: "UserEmpty" });
  }
  const plan = await kvorum("import", write("k", BAD), "--as-key=alice/k", "--user=alice:secret");
  assert.match(plan, VIOLATION);
});

test("set waits for every member, and stores nothing if one cannot enforce the schema", async (t) => {
  const start = async (last: typeof extensions) => {
    const flags = await clusterFlags(2);
    return await Promise.all([
      startTestMember(t, { flags: flags[0]! }),
      startTestMember(t, { flags: flags[1]!, extensions: last }),
    ]);
  };
  const [[first, second], [mixed]] = await Promise.all([start(extensions), start([])]);
  const { kvorum, file } = commands(t, first.url);
  assert.match(await kvorum("schema", "set", "app/", file), /^0 /);
  await assert.rejects(second.etcd.put("app/k", BAD), VIOLATION);
  const other = commands(t, mixed.url).kvorum;
  assert.match(
    await other("schema", "set", "app/", file),
    /^1 .*not set.*m1 runs Go etcd or an earlier/s,
  );
  assert.match(await other("schema", "list"), /no schemas/);
});

test("while a member is down, set fails only if it changes the schema", async (t) => {
  const members = await Promise.all(
    (await clusterFlags(3)).map((flags) => startTestMember(t, { flags })),
  );
  const { kvorum, file } = commands(t, members[0]!.url);
  assert.match(await kvorum("schema", "set", "app/", file), /^0 /);
  await members[2]!.server.stop();
  assert.match(await kvorum("schema", "set", "app/", file), /^0 .*Warning: m2 does not respond/s);
  assert.match(await kvorum("schema", "set", "other/", file), /^1 .*m2 does not respond/s);
});

test("schemas exceed 2 MiB only once every member is known to enforce them", async (t) => {
  const flags = await clusterFlags(3);
  const start = (at: number) => startTestMember(t, { flags: flags[at]! });
  const [{ etcd, url }] = await Promise.all([start(0), start(1)]);
  const { kvorum, write } = commands(t, url);
  const schema = { type: "object", description: "d".repeat(250_000) };
  const file = write("large.json", JSON.stringify(schema));
  for (let at = 0; at < 8; at++)
    await addRecord(
      etcd.client,
      "schemas",
      recordOf({ prefix: `p${at}/`, values: "json", version: 1, schema }),
    );
  assert.match(await kvorum("schema", "set", "p0/", file), /^0 .*is unchanged/s);
  assert.match(await kvorum("schema", "set", "p8/", file), /^1 .*not set.*exceed 2 MiB/s);

  const third = await start(2);
  assert.match(await kvorum("schema", "set", "p8/", file), /^0 /);
  await assert.rejects(third.etcd.put("p8/k", "1"), /must be object/);
  const replacement = write("other.json", JSON.stringify({ ...schema, type: "number" }));
  assert.match(await kvorum("schema", "set", "p0/", replacement), /^0 /);
  await third.etcd.put("p0/k", "1");
  assert.equal((await kvorum("schema", "list")).match(/p\d\//g)?.length, 9);
  assert.match(await kvorum("schema", "delete", "p8/"), /^0 /);
  await third.etcd.put("p8/k", "1");
});

test("an import is validated by another endpoint if the first has no schemas", async (t) => {
  const flags = await clusterFlags(2);
  const [current, earlier] = await Promise.all([
    startTestMember(t, { flags: flags[0]! }),
    startTestMember(t, { flags: flags[1]!, extensions: [] }),
  ]);
  const rule = { prefix: "app/", version: 1, values: "json", schema: { type: "object" } } as const;
  await addRecord(current.etcd.client, "schemas", recordOf(rule));
  const { kvorum, write } = commands(t, `${earlier.url},${current.url}`);
  // The client may start with either endpoint.
  for (let round = 0; round < 4; round++) {
    assert.match(await kvorum("import", write("k", "1"), "--as-key=app/k"), /violates the schema/);
  }
});
