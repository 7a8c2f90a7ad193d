import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "@kvorum/command-kit";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { defineRun } from "@kvorum/feature-kit/command";
import { startEtcd } from "@kvorum/test-server";
import { runKvorum } from "@kvorum/testkit/features";

const get = defineRun(async (session) => {
  const key = session.args[0]!;
  const value = (await (await session.etcd()).get(key)) ?? "";
  session.print({ value, id: 2n ** 63n }, [{ header: ["key", "value"], rows: [[key, value]] }]);
});
const wait = defineRun(async (session) => {
  const etcd = await session.etcd();
  const pending = etcd.get("k");
  (session.terminal as ScriptedTerminal).interrupt();
  await pending;
});
const subcommands: Command[] = [
  { name: "get", positionals: "<key>", summary: "Gets", load: async () => get },
  { name: "wait", summary: "Waits", load: async () => wait },
];
const table: Command = {
  name: "kvorum",
  summary: "Tests",
  subcommands: [{ name: "keys", summary: "Keys", subcommands }],
};

test("help goes to stdout, and usage errors to stderr with a nonzero exit code", async () => {
  const help = await runKvorum(["--help"]);
  assert.equal(help.exit, 0);
  assert.match(help.stdout, /etcdctl +Sends requests.*--endpoints/s);
  assert.match(
    help.stdout,
    /Keys:\n\tls .*Services:\n\tservice .*Backup and recovery:\n\tbackup .*Cluster:\n\tinit /s,
  );
  assert.deepEqual(await runKvorum(["help"]), help);
  assert.deepEqual(await runKvorum([]), { exit: 2, stdout: "", stderr: help.stdout });
  for (const [words, exit, message] of [
    [["kyes"], 2, /unknown command "kyes" for "kvorum".*\tkeys/s],
    [["keys", "gte"], 2, /unknown command "gte" for "kvorum keys".*\tget/s],
    [["keys", "get", "--nope"], 128, /unknown flag: --nope/],
    [["keys", "get"], 128, /missing argument\nUsage: kvorum keys get <key>/],
    [["keys", "get", "a", "b\n"], 128, /unexpected argument "b\\n"/],
    [["keys", "get", "a", "-w", "yaml"], 128, /--write-out must be one of/],
  ] as const) {
    const result = await runKvorum(words, { table });
    assert.deepEqual([result.exit, result.stdout], [exit, ""]);
    assert.match(result.stderr, message);
  }
});

test("a command connects with etcdctl's variables, escapes output and can be interrupted", async (t) => {
  const server = await startEtcd();
  t.after(() => server.stop());
  const env = { ETCDCTL_ENDPOINTS: server.endpoints.join(",") };
  const value = "a\n\u001b[2J\u009b\u202e\u{e0001}é";
  await server.client().put("k", value);

  assert.deepEqual(await runKvorum(["keys", "get", "k"], { table, env }), {
    exit: 0,
    stdout: "KEY  VALUE\nk    a\\n\\x1b[2J\\u009b\\u202e\\U000e0001é\n",
    stderr: "",
  });
  const { stdout } = await runKvorum(["keys", "get", "k", "-w", "json"], { table, env });
  assert.match(stdout, /^[\n -~é]+$/);
  assert.deepEqual(JSON.parse(stdout), { value, id: "9223372036854775808" });

  const terminal = new ScriptedTerminal({ env });
  const interrupted = await runKvorum(["keys", "wait"], { table, terminal });
  assert.deepEqual(interrupted, { exit: 5, stdout: "", stderr: "Error: interrupted\n" });

  await server.stop();
  const unreached = await runKvorum(["keys", "get", "k", "--dial-timeout=50ms"], { table, env });
  assert.equal(unreached.exit, 2);
  assert.match(unreached.stderr, /no server reached/);
});
