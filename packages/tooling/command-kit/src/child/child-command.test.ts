import assert from "node:assert/strict";
import fs, { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { bytesToText } from "@kvorum/base";
import { until } from "@kvorum/base/testing";
import { startCommand } from "./child-command.ts";
import { invocationOf, windowsInvocation } from "./invocation.ts";

function runScript(t: TestContext, script: string, args: string[] = [], variables = {}) {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-child-"));
  const child = startCommand(["sh", "-c", `cd "$DIR"; ${script}`, "sh", ...args], {
    env: { ...process.env, ...variables, DIR: directory },
    stdin: "ignore",
    marker: `DIR=${directory}`,
  });
  t.after(() => {
    child.tree!.kill();
    rmSync(directory, { recursive: true });
  });
  const read = (name: string): string =>
    existsSync(join(directory, name)) ? bytesToText(readFileSync(join(directory, name))) : "";
  return { child, read };
}

function isRunning(pid: string): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid.trim()}/stat`, "utf8"));
  } catch {
    return false;
  }
}

const skip = process.platform !== "linux";

test("a command receives arguments and variables that are not UTF-8", { skip }, async (t) => {
  const raw = "caf\udce9 é \\0101 %s $(exit) '\"\n\n";
  for (const others of [{}, { "not.an.identifier": raw }]) {
    const script = `printf '%s|' "$@" "$NAME" >out; cat /proc/$$/environ >env`;
    const { child, read } = runScript(t, script, [raw, "", "a\\n"], { NAME: raw, ...others });
    assert.equal((await child.exited).code, 0);
    assert.equal(read("out"), `${raw}||a\\n|${raw}|`);
    assert.equal(read("env").includes(`not.an.identifier=${raw}\0`), "not.an.identifier" in others);
  }
});

test("without /proc, U+FFFD is rejected only if Node.js may have substituted it", { skip }, (t) => {
  const read = t.mock.method(fs, "readFileSync", () => assert.fail("no /proc"));
  syncBuiltinESMExports();
  process.env["KVORUM_INHERITED"] = "\ufffd";
  try {
    assert.deepEqual(invocationOf(["job"], { ADDED: "\ufffd" }).env, { ADDED: "\ufffd" });
    assert.throws(() => invocationOf(["job"], process.env), /not valid UTF-8/);
    assert.throws(() => invocationOf(["job", "\ufffd"], {}), /not valid UTF-8/);
  } finally {
    delete process.env["KVORUM_INHERITED"];
    read.mock.restore();
    syncBuiltinESMExports();
  }
});

test("a tree includes orphans, and processes with another environment", { skip }, async (t) => {
  const stubborn = `env -i /bin/sh -c 'trap "" TERM; echo $$ >stubborn; exec /bin/sleep 600'`;
  const { child, read } = runScript(t, `(sleep 600 & echo $! >orphan); ${stubborn} & wait`);
  await until(() => read("stubborn") !== "");
  child.tree!.terminate();
  assert.equal((await child.exited).signal, "SIGTERM");
  await until(() => !isRunning(read("orphan")));
  assert.ok(isRunning(read("stubborn")) && child.tree!.isRunning);
  child.tree!.kill();
  await until(() => !isRunning(read("stubborn")));
  assert.equal(child.tree!.isRunning, false);
});

test("a command that cannot start has a start error", async () => {
  const start = (file: string) => startCommand([file], { env: {}, stdin: "ignore" }).exited;
  assert.match((await start("no-such-program")).startError!, /not found in \$PATH/);
  assert.match((await start("a\0b")).startError!, /null bytes/);
});

test("on Windows, only a batch file runs in cmd.exe, with quoted arguments", () => {
  const files = ["C:\\a b\\npm.cmd", "C:\\a b\\node.exe", "C:\\c\\node.cmd"];
  const invoke = (...command: [string, ...string[]]) =>
    windowsInvocation(command, { Path: '"C:\\a b";C:\\c' }, (path) => files.includes(path));
  assert.equal(invoke("node", "a&b").file, "node");
  for (const name of ["npm", "npm.cmd", "C:\\a b\\npm"]) {
    const { file, args } = invoke(name, "run", "", 'a"&b', "%OS%", "c d\\");
    assert.equal(file, "C:\\Windows\\System32\\cmd.exe");
    assert.equal(args.at(-1), '""C:\\a b\\npm.cmd" run "" "a""&b" "%%cd:~,%OS%%cd:~,%" "c d\\\\""');
  }
  assert.throws(() => invoke("npm", "a\nb"), /line break/);
});
