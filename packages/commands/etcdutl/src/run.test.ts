import assert from "node:assert/strict";
import { test } from "node:test";
import { CapturedTerminal } from "@kvorum/command-kit/testing";
import { run } from "./run.ts";

async function runWords(
  ...words: readonly string[]
): Promise<{ stdout: string; stderr: string; exitCode: number }> {
  const terminal = new CapturedTerminal();
  const exitCode = await run(words, terminal);
  return { stdout: terminal.stdout, stderr: terminal.stderr, exitCode };
}

test("run() prints the two version lines, even for an abbreviated command name", async () => {
  const expected = "etcdutl version: 3.7.1\nAPI version: 3.7\n";
  for (const words of [["version"], ["ver"], ["-w", "json", "version"], ["version", "-wjson"]]) {
    assert.deepEqual(await runWords(...words), { stdout: expected, stderr: "", exitCode: 0 });
  }
});

test("run() prints the unknown-command error in both formats and exits with 1", async () => {
  const result = await runWords("bogus");
  assert.equal(result.exitCode, 1);
  assert.equal(
    result.stderr,
    'Error: unknown command "bogus" for "etcdutl"\n' +
      "Run 'etcdutl --help' for usage.\n" +
      'Error: unknown command "bogus" for "etcdutl"\n',
  );
  assert.match((await runWords("versio")).stdout, /^etcdutl version/);
  assert.match((await runWords("hashkb")).stderr, /Did you mean this\?\n\thashkv\n/);
});

test("run() prints command-line errors twice, before and after the usage", async () => {
  const twice = /^Error: (.*)\nUsage:\n[\s\S]*\nError: \1\n$/;
  for (const [words, message] of [
    [["version", "--bogus"], "unknown flag: --bogus"],
    [["version", "-x"], "unknown shorthand flag: 'x' in -x"],
    [["version", "-w"], "flag needs an argument: 'w' in -w"],
    [["hand-back"], 'required flag(s) "data-dir", "output-dir" not set'],
    [["hand-back", "--data-dir", "d"], 'required flag(s) "output-dir" not set'],
    [["completion"], "accepts 1 arg(s), received 0"],
    [["completion", "tcsh"], 'invalid argument "tcsh" for "etcdutl completion"'],
  ] as const) {
    const result = await runWords(...words);
    assert.equal(result.exitCode, 1);
    assert.equal(result.stdout, "");
    assert.match(result.stderr, twice);
    assert.equal(twice.exec(result.stderr)![1], message);
  }
});

test("run() shows help for no command and bare groups", async () => {
  for (const words of [[], ["snapshot"], ["help"], ["--help"], ["-h"]]) {
    const result = await runWords(...words);
    assert.equal(result.exitCode, 0);
    assert.equal(result.stderr, "");
    assert.match(result.stdout, /^NAME:/);
    assert.match(result.stdout, /--write-out="simple"/);
  }
  assert.match((await runWords("help", "hand-back")).stdout, /--target-version/);
});

test("run() generates completion scripts for etcdutl and completes arguments", async () => {
  const { stdout } = await runWords("completion", "bash");
  assert.match(stdout, /^# bash completion for etcdutl/);
  assert.ok(!stdout.includes("etcdctl"));
  assert.match((await runWords("__complete", "ha")).stdout, /^hand-back\t.*\nhashkv\t.*\n:4\n$/);
  assert.match((await runWords("__complete", "hand-back", "--da")).stdout, /^--data-dir\t/);
  assert.equal((await runWords("__complete", "hand-back", "--data-dir", "")).stdout, ":0\n");
});

test("run() rejects an invalid target version and directories without data", async () => {
  const words = ["hand-back", "--data-dir", "nowhere", "--output-dir", "nowhere-else"];
  assert.deepEqual(await runWords(...words, "--target-version", "3.4.0"), {
    stdout: "",
    stderr: 'Error: wrong target version format, expected "X.Y", got "3.4.0"\n',
    exitCode: 128,
  });
  for (const version of ["3.3", "3.8", "4.4"]) {
    const result = await runWords(...words, "--target-version", version);
    assert.equal(result.exitCode, 128);
    assert.match(result.stderr, /not supported: it must be 3\.4 to 3\.7/);
  }
  const result = await runWords(...words);
  assert.equal(result.exitCode, 1);
  assert.match(result.stderr, /^Error: stat nowhere\/member\/snap\/kvorum.mdb: no such file or/);
});

test("run() rejects surplus arguments and unknown subcommands", async () => {
  for (const [words, exitCode, message] of [
    [["hand-back", "extra"], 128, 'unexpected argument "extra"'],
    [["version", "extra"], 128, 'unexpected argument "extra"'],
    [["snapshot", "status", "a.db", "b.db"], 128, 'unexpected argument "b.db"'],
    [["snapshot", "save", "a.db"], 1, 'unknown command "save" for "etcdutl snapshot"'],
  ] as const) {
    const result = await runWords(...words);
    assert.deepEqual([result.exitCode, result.stdout], [exitCode, ""]);
    assert.ok(result.stderr.startsWith(`Error: ${message}`), result.stderr);
  }
});
