import assert from "node:assert/strict";
import { mkdirSync, rmSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { bytesToText, textToBytes } from "@kvorum/base";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { YAML_END, YAML_START } from "@kvorum/key-formats/export-file";
import { Queue } from "@kvorum/library";
import { TemporaryDirectory } from "@kvorum/testkit";
import { enableAuth, printedCommand, runKvorum, startTestMember } from "@kvorum/testkit/features";
import { Client, kv, lease as leases } from "@kvorum/transport";

async function start(t: TestContext, keys: Record<string, string> = {}) {
  const { url, etcd } = await startTestMember(t);
  const directory = TemporaryDirectory.create({ name: "key-files" });
  t.after(() => directory.remove());
  const env = {
    ETCDCTL_ENDPOINTS: url,
    ETCDCTL_DIAL_TIMEOUT: "60s",
    ETCDCTL_COMMAND_TIMEOUT: "60s",
  };
  const put = (key: string, value: string, lease = 0n) =>
    etcd.client.unary(kv.put, { key: textToBytes(key), value: textToBytes(value), lease });
  await Promise.all(Object.entries(keys).map(([key, value]) => put(key, value)));
  return {
    etcd,
    env,
    put,
    root: directory.path,
    kvorum: (line: string, input = "") => runKvorum(line.split(" "), { env, input }),
    follow: (output: string, input = "") => runKvorum(printedCommand(output), { env, input }),
    save(name: string, text: string): string {
      const path = join(directory.path, name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, textToBytes(text));
      return path;
    },
    async state(): Promise<Record<string, string>> {
      const { kvs } = await etcd.client.unary(kv.range, {
        key: Buffer.of(0),
        rangeEnd: Buffer.of(0),
      });
      return Object.fromEntries(
        kvs.map(({ key, value }) => [bytesToText(key), bytesToText(value)]),
      );
    },
  };
}

const manyKeys = (prefix: string, value = "x") =>
  Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`${prefix}${i}`, value]));

/** Runs `action` after each range request of a command, before the command receives the response. */
function afterRanges(t: TestContext, action: (keys: number) => unknown) {
  const { unary } = Client.prototype;
  return t.mock.method(
    Client.prototype,
    "unary",
    async function (this: Client, ...call: Parameters<typeof unary>) {
      const response = (await unary.apply(this, call)) as { kvs?: unknown[] };
      if (response.kvs) await action(response.kvs.length);
      return response;
    },
  ).mock;
}

const yamlExport = (entries: string) => YAML_START + entries + YAML_END;

test("ls lists one revision, and counts a folder without fetching it", async (t) => {
  const { kvorum, put } = await start(t, {
    ...manyKeys("a/big/"),
    "a/": "",
    "a/z": "",
    a0: "",
    "b\x1b\udcff": "",
  });
  assert.equal((await kvorum("ls")).stdout, "a/  (202 keys)\na0\nb\\x1b\\xff\n");
  assert.match(
    (await kvorum("ls --depth 2")).stdout,
    /^a\/ .*202.*\n {2}a\/\n {2}a\/big\/ .*200.*\n {2}a\/z\na0\n/,
  );
  assert.equal((await kvorum("ls --tree")).stdout.match(/^ {4}a\/big\/\d+$/gm)?.length, 200);
  let fetched = 0;
  afterRanges(t, async (keys) => {
    fetched += keys;
    await Promise.all([put("a/big/later", ""), put("a/later", "")]);
  });
  assert.deepEqual(JSON.parse((await kvorum("ls a/ -w json")).stdout).entries, [
    { key: "a/" },
    { prefix: "a/big/", keys: 200 },
    { key: "a/z" },
  ]);
  assert.ok(fetched < 20, `${fetched} keys`);
});

test("an edited export is planned, applied, checked and undone, without showing secrets", async (t) => {
  const before = { "app/old": "1", "app/password": "hunter1", "app/same": "007", apple: "x" };
  const { etcd, kvorum, follow, save, state } = await start(t, before);
  const { stdout } = await kvorum("export app/ --strip-prefix");
  assert.equal(stdout, yamlExport("old: 1\npassword: hunter1\nsame: '007'\n"));
  const line = `import ${save("a.yaml", stdout.replace("old", "new").replace("r1", "r2"))} --prefix app/ --prune`;
  const plan = await kvorum(line);
  assert.match(
    plan.stdout,
    /create app\/new\n {2}\(1 byte\)\n.*1 to update, 1 to create, 1 to delete/s,
  );
  assert.match((await kvorum(`${line} --show-secrets`)).stdout, /-hunter1\n {2}\+hunter2/);
  assert.deepEqual([(await kvorum(`${line} --check`)).exit, await state()], [7, before]);
  const applied = await follow(plan.stdout);
  assert.deepEqual(await state(), {
    "app/new": "1",
    "app/password": "hunter2",
    "app/same": "007",
    apple: "x",
  });
  const { header, kvs } = await etcd.client.unary(kv.range, { key: Buffer.from("app/same") });
  assert.deepEqual([header!.revision, kvs[0]!.version], [6, 1]);
  assert.equal((await kvorum(`${line} --check`)).exit, 0);
  assert.match((await follow(plan.stdout)).stdout, /Already imported: 3 keys/);
  assert.equal((await kvorum("export app/ --strip-prefix --revision 5")).stdout, stdout);
  const undone = await follow(applied.stdout);
  assert.deepEqual(await state(), before);
  assert.doesNotMatch(
    JSON.stringify([plan, applied, undone, await follow(undone.stdout)]),
    /hunter/,
  );
});

test("a change of a key or of the source after the plan prevents every write", async (t) => {
  const { etcd, kvorum, follow, put, state } = await start(t, { "a/same": "x" });
  const input = JSON.stringify({ ...manyKeys("k"), same: "x" });
  let plan = await kvorum("import - --prefix a/ --prune", input);
  assert.match(plan.stdout, /not atomic: it takes 2 transactions/);
  assert.match((await follow(plan.stdout, input.replace("x", "y"))).stderr, /source has changed/);
  for (const key of ["a/k99", "a/same", "a/unplanned"]) {
    await put(key, "later");
    const { exit, stdout, stderr } = await follow(plan.stdout, input);
    assert.deepEqual([exit, stdout.endsWith(`changed ${key}\nWrote 0 keys.\n`)], [1, true]);
    plan = await follow(stderr, input);
  }
  await etcd.maintenance.compact((await put("other", "x")).header!.revision);
  plan = await follow((await follow(plan.stdout, input)).stderr, input);
  await put("other", "y");
  assert.equal((await follow(plan.stdout, input)).exit, 0);
  assert.deepEqual(await state(), { ...manyKeys("a/k"), "a/same": "x", other: "y" });
});

test("binary data needs JSON, and an incomplete export is rejected", async (t) => {
  const keys = { ...manyKeys("a/", "x".repeat(600)), "a/": "", "a/\udcff\0": "\udc80" };
  const { env, etcd, kvorum, put, state } = await start(t, keys);
  const failed = await kvorum("export a/");
  assert.match(failed.stderr, /use -w json/);
  const terminal = new ScriptedTerminal({ env });
  const interrupting = afterRanges(t, () => terminal.interrupt());
  const interrupted = await runKvorum(["export", "a/", "-w=json"], { terminal });
  interrupting.restore();
  assert.deepEqual([failed.exit, interrupted.exit], [1, 5]);
  for (const { stdout } of [failed, interrupted]) {
    assert.match(stdout, /xxx/);
    assert.match((await kvorum("import -", stdout)).stderr, /failed or was interrupted/);
  }
  const writing = afterRanges(t, () => put("a/99", "later"));
  const { stdout } = await kvorum("export a/ --strip-prefix -w json");
  writing.restore();
  await etcd.deleteAll({ prefix: "a/" });
  await kvorum("import - --prefix a/ --apply", stdout);
  assert.deepEqual(await state(), keys);
});

test("a directory keeps the keys of its dot files and links", async (t) => {
  const kept = { "a/.env": "1", "a/.git/x": "1", "a/link": "1", "a/link/x": "1" };
  const { root, kvorum, save, state } = await start(t, {
    ...kept,
    "a/linked": "1",
    "a/db/host": "1",
  });
  for (const name of [".env", ".git/x", "db/host"]) save(name, "\ufeff\udcff\r\n");
  symlinkSync("db", join(root, "link"));
  const { stderr } = await kvorum(`import ${root} --prefix a/ --prune --apply`);
  assert.match(stderr, /Skipped .env.*Skipped .git.*Skipped link/s);
  assert.deepEqual(await state(), { ...kept, "a/db/host": "\ufeff\udcff\r\n" });
});

test("leases, sessions and locks are named, never written, and pass --check", async (t) => {
  const header = (session: string) =>
    `\udcffkvorum-consul-kv/1 {"flags":"7","lockIndex":0,"session":"${session}"}\n`;
  const { etcd, kvorum, put, state } = await start(t, {
    "consul/a": header("s"),
    "consul/b": header("s"),
  });
  const { ID } = await etcd.client.unary(leases.grant, { TTL: 600 });
  for (const key of ["consul/c", "consul/d"]) await put(key, "", ID);
  const before = await state();
  for (const mode of ["--check", "--apply"]) {
    const { exit, stdout } = await kvorum(
      `import - --prefix consul/ --prune ${mode}`,
      "a: 1\nc: 1",
    );
    assert.deepEqual([exit, stdout.match(/^skip .* consul\/.$/gm)?.length], [0, 4]);
  }
  await kvorum("import - --apply", "kvorum/consul/sessions/s: x");
  await kvorum("import - --apply", '[{"key":"e","flags":7,"value":"eA=="}]');
  assert.deepEqual(await state(), { ...before, "consul/e": `${header("")}x` });
  assert.deepEqual(await kvorum("export consul/c"), {
    exit: 0,
    stdout: yamlExport("{}\n"),
    stderr: "Omitted 1 key with a lease.\n",
  });
});

test("a prune or revert neither deletes waiting jobs nor repeats finished ones", async (t) => {
  const similar = { "a/items/1": "x", "a/fence": "high" };
  const { etcd, kvorum, put, state } = await start(t, { ...similar, "a/mode": "blue" });
  const queue = new Queue(etcd, "a/mails");
  for (const job of ["finished", "failed"]) await queue.push(job);
  const exported = (await kvorum("export a/ --strip-prefix")).stdout;
  const { revision } = (await put("other", "")).header!;
  for await (const job of queue.take()) {
    await (job.value === "finished" ? job.ack() : job.nack({ retry: false }));
    if (job.value === "failed") break;
  }
  await put("a/mails/fence", "");
  await queue.push("waiting");
  const pushedAt = (await put("other", "")).header!.revision - 1;
  const queueKeys = async () => Object.keys(await state()).filter((key) => key.includes("mails"));
  const before = await queueKeys();
  assert.equal(before.length, 4);
  for (const [line, input, note] of [
    ["import - --prefix a/ --prune", exported, /without --prune/],
    [`revert a/ --prefix --revision ${revision} --delete-new`, "", /to --undo/],
    [`revert a/ --prefix --undo ${pushedAt} --delete-new`, "", /^$/],
    ["import - --prefix a/ --prune", "mode: red", /^$/],
  ] as const) {
    const { exit, stdout, stderr } = await kvorum(`${line} --apply`, input);
    assert.deepEqual([exit, await queueKeys()], [0, before], line);
    assert.match(stdout, /skip \(belongs to a queue\) a\/mails\/items/);
    assert.match(stderr, note);
  }
  assert.deepEqual(Object.keys(await state()), [...before, "a/mode", "other"]);
  assert.equal((await kvorum("import - --prefix a/ --prune --check", "mode: red")).exit, 0);

  await etcd.deleteAll({ prefix: "a/" });
  await kvorum(
    `revert a/ --prefix --undo ${(await put("other", "")).header!.revision - 1} --apply`,
  );
  assert.deepEqual(await queueKeys(), before);
  await kvorum("import - --prefix b/ --apply", exported);
  assert.equal(await new Queue(etcd, "b/mails").size(), 2);
});

test("permission for the prefix is enough, and the password prompt is not exported", async (t) => {
  const { etcd, kvorum, follow } = await start(t, { "alice/a/b": "1", bob1: "1" });
  await enableAuth(etcd);
  assert.equal(
    (await kvorum("export alice/ --user alice", "secret")).stdout,
    yamlExport("alice/a/b: 1\n"),
  );
  assert.equal((await kvorum("ls alice/ --user alice", "secret")).stdout, "alice/a/  (1 key)\n");
  const applied = await kvorum(
    "import - --prefix alice/ --prune --apply --user alice:secret",
    "a/b: 2\nc: 1",
  );
  await follow(applied.stdout, "secret");
  const denied = await kvorum("import - --user alice:secret", "b: 1\nc: 1");
  assert.match(denied.stderr, /permission to read each key of the source/);
  assert.equal(
    (await kvorum("export alice/ --user alice:secret")).stdout,
    yamlExport("alice/a/b: 1\n"),
  );
});

test("an invalid source or flag prevents every write", async (t) => {
  const { kvorum, save, state } = await start(t, { "a/k": "1" });
  const huge = save("huge", "");
  truncateSync(huge, 1 << 28);
  const large = save("directory/large", "");
  truncateSync(large, 17 << 20);
  for (const [words, input, message] of [
    ["- --prune --prefix a", "b: 1", /ends with a slash/],
    ["- --prune --prefix a/", "{}", /has no keys/],
    ["- --prune --prefix a/", "", /is empty/],
    ["- --prune --prefix a/", "a/k: 1", /--strip-prefix/],
    ["- --prune --prefix a/", "/k: 1", /under a\/\/\. .*--strip-prefix/],
    ["- --user alice", "b: 1", /ETCDCTL_PASSWORD/],
    ["-", "key,value\nb,1", /--format csv/],
    [dirname(large), "", /large has a value of more than/],
    ["- --check", "b: 1", /cannot be combined/],
    ["- --format xml", "", /must be one of/],
    ["- --format csv", "b,1", /Row 1 .*"key" and "value"/],
    [
      "- --format csv",
      "Name, intern;Wert\ns3/a;1,5",
      /by commas or by semicolons.*"key,value" or "key;value"/,
    ],
    ["- --format csv", "key,value\nb,", /Row 2 .*--empty-values/],
    ["-", JSON.stringify({ b: 1, c: "x".repeat(1.5 * 2 ** 20) }), /"c" is .* too large/],
    [huge, "", /limited to 192 MiB/],
    ["-", "b: [1]", /--flatten.*--as-key/],
    ["- --flatten", "b: 1\n---\nc: 1", /^(?!.*--flatten).*Lines 1 and 2 .*--document N.*--as-key/],
    ["- --document 0", "b: 1", /at least 1/],
    ["- --document 1 --as-key b", "1", /cannot be combined/],
    [`${dirname(large)} --document 1`, "", /does not apply to a directory/],
    ["- --as-key a/k", "", /standard input is empty.*import an empty file/],
    ["- --as-key=", "1", /needs a name/],
    ["- --as-key b --flatten", "1", /cannot be combined/],
    [`${dirname(save("plain/note", "a"))} --flatten`, "", /is not a YAML or JSON file/],
    ["- --strip-prefix b/", "b/c: 1\nd: 1", /"d" does not start with/],
    ["- --strip-prefix b", "b: 1", /would be empty/],
    [`${huge}-missing`, "", /no such file/],
  ] as const) {
    const { exit, stderr } = await kvorum(`import ${words} --apply`, input);
    assert.match(stderr, message);
    assert.ok(exit === 1 || exit === 128);
  }
  assert.deepEqual(await state(), { "a/k": "1" });
});

test("a resumed import says which keys its undo command omits", async (t) => {
  const { kvorum, follow, put } = await start(t);
  const plan = await kvorum("import -", "a: 1\nb: 2");
  await put("a", "1");
  assert.match((await follow(plan.stdout, "a: 1\nb: 2")).stderr, /omits the 1 key/);
});

test("a reader can check, and a denied write is not reported as uncertain", async (t) => {
  const { etcd, kvorum } = await start(t);
  await etcd.auth.addRole("reader");
  await etcd.auth.grantPermission("reader", "read", { prefix: "a/" });
  await etcd.auth.addUser("bob", "pw");
  await etcd.auth.grantRole("bob", "reader");
  await enableAuth(etcd);
  const line = "import - --prefix a/ --prune --user bob:pw";
  assert.equal((await kvorum(`${line} --check`, "b: 1")).exit, 7);
  const { stderr } = await kvorum(`${line} --apply`, "b: 1");
  assert.match(stderr, /permission denied.*write .*"a\/"/);
  for (const words of ["ls b/", "export b/", "import -"])
    assert.match(
      (await kvorum(`${words} --user bob:pw`, "b/x: 1\nb/y: 1")).stderr,
      /denied.*"b\/"/,
    );
  assert.doesNotMatch(stderr, /may or may not/);
});

test("a write that a prefix quota rejects is not reported as uncertain", async (t) => {
  using directory = TemporaryDirectory.create({ name: "limits" });
  const file = join(directory.path, "limits.yml");
  writeFileSync(file, "mode: enforce\nprefixes:\n  - {prefix: a/, max-value-bytes: 4}\n");
  const { url } = await startTestMember(t, { flags: [`--limits-file=${file}`] });
  const words = ["import", "-", "--prefix=a/", "--apply", `--endpoints=${url}`];
  const env = { ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };
  const { stderr } = await runKvorum(words, { env, input: "b: too long" });
  assert.match(stderr, /prefix quota exceeded/);
  assert.doesNotMatch(stderr, /may or may not/);
});

test("the printed command reads the source as the plan did", async (t) => {
  const { root, kvorum, follow, save, state } = await start(t, { "a/.env": "1" });
  save("b", "1");
  const hidden = save(".env", "");
  const plan = await kvorum(`import ${root} --prefix a/ --prune`);
  rmSync(hidden);
  assert.match((await follow(plan.stdout)).stderr, /source has changed/);
  const csv = "key,value\nc,";
  await follow((await kvorum("import - --format csv --empty-values import", csv)).stdout, csv);
  assert.deepEqual(await state(), { "a/.env": "1", c: "" });
});

test("a plan skips an entry that had a lease, and shows the size of a deleted value", async (t) => {
  const { kvorum } = await start(t, { "a/password": "hunter" });
  const input = '[{"key":"lock","value":"","lease":"7"}]';
  const { stdout } = await kvorum("import - --prefix a/ --prune", input);
  assert.match(stdout, /skip .*lease.* a\/lock\ndelete a\/password\n {2}\(6 bytes\)/);
});

test("a whole or flattened file is planned, applied, checked and undone", async (t) => {
  const { kvorum, follow, save, state } = await start(t);
  const bytes = "\ufeffa:\r\n\0\udcff";
  for (const [text, flags, keys, listed] of [
    [bytes, "--as-key f", { "a/f": bytes }, /create a\/f\nPlan/],
    ["b: 1\n---\nc: [2]", "--flatten --document 2", { "a/c/0": "2" }, /create a\/c\/0\nPlan/],
    ["x: {b: [1, ~]}", "--flatten --strip-prefix x/", { "a/b/0": "1" }, /0\nomit .* a\/b\/1\n/],
  ] as const) {
    const line = `import ${save("a.yaml", text)} --prefix a/ --no-values ${flags}`;
    const plan = await kvorum(line);
    const applied = await follow(plan.stdout);
    assert.match(applied.stdout, listed);
    assert.deepEqual([await state(), (await kvorum(`${line} --check`)).exit], [keys, 0]);
    assert.match((await follow(applied.stdout)).stdout, /delete \S+\nPlan.*--no-values/s);
    assert.deepEqual(await state(), {});
  }
});

test("a mounted ConfigMap is read, and no other link is followed", async (t) => {
  const { root, kvorum, follow, save, state } = await start(t);
  for (const version of ["mount/..1", "mount/..2", "mount/.3", "other"])
    save(`${version}/db/mode`, "red");
  const link = (name: string, target: string) => {
    rmSync(join(root, "mount", name), { force: true, recursive: true });
    symlinkSync(target, join(root, "mount", name));
  };
  link("db", "..data/db");
  link("..4", "../other");
  const line = `import ${root}/mount --prefix a/`;
  for (const target of ["../other", "..", ".3", "..4"]) {
    link("..data", target);
    assert.match((await kvorum(`${line} --check`)).stderr, /no file to import/);
  }
  save("mount/plain", "1");
  link("outside", "../other");
  link("..data", "..1");
  const plan = await kvorum(line);
  link("..data", "..2");
  assert.match((await follow(plan.stdout)).stderr, /^Skipped \.3.*\nSkipped outside.*\n$/);
  assert.deepEqual(await state(), { "a/db/mode": "red", "a/plain": "1" });
});

test("a prune that moves every key, or empties /, needs the pinned command", async (t) => {
  const { etcd, kvorum, follow, put, state } = await start(t, { "a/k": "1", "/k": "1" });
  await put("a/lock", "", (await etcd.client.unary(leases.grant, { TTL: 600 })).ID);
  for (const [prefix, input] of [
    ["a/", "x/y/k: 1\nlock: ''"],
    ["a/", "k: 1"],
    ["/", "b: 1"],
  ]) {
    const before = await state();
    const { exit, stderr } = await kvorum(`import - --prefix ${prefix} --prune --apply`, input);
    assert.deepEqual([exit, await state()], [1, before]);
    assert.equal((await follow(stderr, input)).exit, 0);
  }
  for (const input of ["book: 1\nc: 1", "x/book: 1\nc: 2"])
    assert.equal((await kvorum("import - --prefix a/ --prune --apply", input)).exit, 0);
  await put("consul/shop/old", "1");
  await kvorum(
    "import - --prefix consul/shop/ --strip-prefix shop/ --prune --apply",
    '[{"key":"shop/k","flags":0,"value":"eA=="}]',
  );
  assert.equal(Object.keys(await state()).join(), "/b,a/c,a/lock,a/x/book,consul/shop/k");
});

test("a large import stops at a conflict, but not at a key that has the wanted value", async (t) => {
  const { kvorum, put, state } = await start(t, { "a/old": "1" });
  for (const [value, expected] of [
    ["other", [1, 2]],
    ["x", [0, 200]],
  ] as const) {
    const writing = afterRanges(t, () => put("a/k0", value));
    const { exit } = await kvorum(
      "import - --prefix a/ --prune --apply",
      JSON.stringify(manyKeys("k")),
    );
    writing.restore();
    assert.deepEqual([exit, Object.keys(await state()).length], expected);
  }
});

test("a plan shortens a long value", async (t) => {
  const { kvorum } = await start(t);
  const { stdout } = await kvorum(
    "import - --show-secrets",
    JSON.stringify({ c: "x\n".repeat(99) }),
  );
  assert.match(stdout, /create c\n( {2}\+x\n){40} {2}\(60 more lines\)/);
});

test("an export that SIGHUP or SIGQUIT interrupts is rejected", async (t) => {
  const { env, kvorum } = await start(t, manyKeys("a/"));
  for (const signal of ["hangUp", "quit"] as const) {
    const terminal = new ScriptedTerminal({ env });
    const interrupting = afterRanges(t, () => terminal[signal]());
    const { stdout } = await runKvorum(["export", "a/"], { terminal });
    interrupting.restore();
    assert.match((await kvorum("import -", stdout)).stderr, /was interrupted/);
  }
});

test("only --show-secrets prints values, and no printed command repeats it", async (t) => {
  const { kvorum, follow, put } = await start(t, { "a/color": "hunter1" });
  await put("a/color", "hunter22");
  const input = "color: hunter333";
  for (const line of ["import - --prefix a/", "revert a/color --revision 2"]) {
    const plan = await kvorum(line, input);
    assert.match(plan.stdout, /\(8 bytes -> \d bytes\)\nPlan: .*\n.*--show-secrets\.\n/);
    const outputs = [plan, await kvorum(`${line} -w json`, input)];
    for (const flag of ["--no-values", "--mask-secrets"])
      for (const flags of [`${flag} --show-secrets`, `--show-secrets ${flag}`])
        outputs.push(await kvorum(`${line} ${flags}`, input));
    const shown = await kvorum(`${line} --show-secrets`, input);
    assert.match(shown.stdout, /-hunter22\n {2}\+hunter/);
    const applied = await follow(shown.stdout, input);
    outputs.push(applied, await follow(applied.stdout));
    for (const { exit, stdout, stderr } of outputs) {
      assert.equal(exit, 0, stderr);
      assert.doesNotMatch(stdout + stderr, /hunter/);
    }
  }
});

test("input with only line endings creates or repeats a value, but replaces none", async (t) => {
  const { kvorum, save, state } = await start(t, { a: "1", b: "1", c: "\n", d: "1" });
  for (const input of ["\n", "\r\n\n"])
    assert.equal((await kvorum("import - --as-key a --apply", input)).exit, 1);
  for (const [source, key, input] of [
    [save("blank", "\n"), "b", ""],
    ["-", "c", "\n"],
    ["-", "d", " \n"],
    ["-", "e", "\r\n"],
  ])
    assert.equal((await kvorum(`import ${source} --as-key ${key} --apply`, input)).exit, 0);
  assert.deepEqual(await state(), { a: "1", b: "\n", c: "\n", d: " \n", e: "\r\n" });
});

test("empty input creates a key, and an empty file replaces a value", async (t) => {
  const { kvorum, save, state } = await start(t, { a: "1", b: "1" });
  assert.equal((await kvorum("import - --as-key a --check")).exit, 7);
  for (const [source, key] of [
    [save("empty", ""), "a"],
    ["/dev/null", "b"],
    ["-", "b"],
    ["-", "c"],
  ])
    assert.equal((await kvorum(`import ${source} --as-key ${key} --apply`)).exit, 0);
  assert.deepEqual(await state(), { a: "", b: "", c: "" });
});
