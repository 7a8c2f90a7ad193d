import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { addRecord, readRecords } from "@kvorum/feature-kit/command";
import { Etcd } from "@kvorum/library";
import {
  goServer,
  MemberProcess,
  referenceServer,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { enableAuth, runKvorum, startTestMember } from "@kvorum/testkit/features";
import { readAccess } from "./commands/read-cluster.ts";
import { runStep } from "./commands/steps.ts";
import { parseAccessFile } from "./parse-file.ts";
import { planAccess } from "./plan.ts";

const FILE = `
roles:
  shop:
    permissions: [{access: read, key: alice/}, {access: read, prefix: alice/}]
    services: [{name: shop, nodes: [n1]}]
users:
  root: {roles: [root], passwordEnv: ROOT}
  alice: {roles: [shop], passwordFile: alice.txt}
  shop: {roles: [shop], certificate: true}
`;

async function checkImport(t: TestContext, url: string) {
  const directory = TemporaryDirectory.create({ name: "access" });
  t.after(() => directory.remove());
  const path = join(directory.path, "access.yaml");
  writeFileSync(path, FILE);
  writeFileSync(join(directory.path, "alice.txt"), "\uFEFFnew-secret\r\n");
  using anonymous = new Etcd(url);
  await addRecord(anonymous.client, "schemas", "kept");
  await anonymous.auth.addUser("stale", "pw");
  await enableAuth(anonymous);
  let password = "pw";
  const access = async (...words: string[]) => {
    const flags = [
      `--endpoints=${url}`,
      `--user=root:${password}`,
      "--command-timeout=2m",
      "--dial-timeout=2m",
    ];
    const { exit, stdout, stderr } = await runKvorum(["access", ...words, ...flags], {
      env: { ROOT: "new-root" },
    });
    assert.doesNotMatch(stdout + stderr, /new-secret|new-root|kvorum-schemas/);
    return { exit, stdout, text: `${exit} ${stdout}${stderr}` };
  };
  assert.match(
    (await access("import", path, "--prune")).text,
    /^0 .*delete user stale.*Nothing was changed/s,
  );
  assert.equal((await access("import", path, "--check")).exit, 7);
  assert.match(
    (await access("import", path, "--prune", "--apply")).text,
    /^0 .*Applied \d+ changes/s,
  );
  password = "new-root";
  assert.match((await access("import", path, "--prune", "--check")).text, /^0 Plan: 0 changes/);

  using alice = new Etcd({ endpoints: [url], user: "alice", password: "new-secret" });
  assert.equal(await alice.get("alice/k"), null);
  await alice.put("services/shop/1", "{}");
  await assert.rejects(alice.put("alice/k", "v"), { code: "PermissionDenied" });
  using root = new Etcd({ endpoints: [url], user: "root", password });
  assert.deepEqual(await readRecords(root.client, "schemas"), ["kept"]);
  const { stdout } = await access("export");
  writeFileSync(path, stdout.slice(0, stdout.indexOf("users:")));
  assert.match((await access("import", path, "--prune", "--apply")).text, /truncated export/);
  writeFileSync(path, "\n");
  assert.match((await access("import", path, "--check")).text, /^1 .*the file is empty/s);
  writeFileSync(path, stdout);
  assert.equal((await access("import", path, "--prune", "--check")).exit, 0);
  return stdout;
}

test("an import is planned, applied, checked and exported", async (t) => {
  const exported = await checkImport(t, (await startTestMember(t)).url);
  assert.match(exported, /services:\n +- name: shop\n.*certificate: true/s);
});

for (const [name, command] of [
  ["etcd", referenceServer()],
  ["etcd-3.7", goServer("3.7")],
] as const) {
  test(`an import works against Go's ${name}`, { skip: skipWithout(name) }, async (t) => {
    await using member = await MemberProcess.start({
      command: command!,
      flags: ["--bcrypt-cost=4"],
    });
    await checkImport(t, member.clientUrl);
  });
}

test("a new plan finishes an import that was interrupted after any step", async (t) => {
  const { client } = (await startTestMember(t)).etcd;
  const [first, second] = [
    `{roles: {r: {permissions: [{access: read, key: k}, {access: write, prefix: k}]}, old: {}},
      users: {a: {roles: [r, old], certificate: true}, b: {roles: [r], certificate: true}}}`,
    `{roles: {r: {permissions: [{access: read, prefix: k}]}, new: {services: [{name: s}]}},
      users: {a: {roles: [r, new], passwordEnv: P}}}`,
  ];
  const apply = async (text: string, limit?: number) => {
    const options = { prunes: true, caller: null, newPasswords: new Set<string>() };
    const steps = planAccess(await readAccess(client), parseAccessFile(text, "services/"), options);
    const passwords = new Map(text === second ? [["a", "pw"]] : []);
    for (const step of steps.slice(0, limit)) await runStep(client, step, passwords);
    return steps.length;
  };
  for (let limit = 0, total = 1; limit < total; limit++) {
    await apply(first!);
    assert.equal(await apply(first!), 0);
    total = await apply(second!, limit);
    await apply(second!);
    assert.equal(await apply(second!), 0, `interrupted after ${limit} steps`);
  }
});
