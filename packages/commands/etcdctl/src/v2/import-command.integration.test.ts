/** Tests `import` of an etcd 0.4 snapshot into a Kvorum member. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { kvorumServer } from "@kvorum/testkit";
import { startMember } from "../testing/recorded-member.ts";
import { runV2 } from "./run.ts";

const NEVER = "0001-01-01T00:00:00Z";
const key = (Value: string, ExpireTime = NEVER): object => ({ Value, ExpireTime, Children: null });
const directory = (Children: object): object => ({ Value: "", ExpireTime: NEVER, Children });

const MANY = 500;

test("import copies keys, values and TTLs", { timeout: 120_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-import-"));
  const file = join(folder, "backup.snap");
  const many = Array.from({ length: MANY }, (_, i) => [`k${i}`, key(`value ${i}`)] as const);
  const Root = directory({
    many: directory(Object.fromEntries(many)),
    odd: directory({ "a b%2F?": key("x=1&y=ü\n<b>") }),
    short: key("ends", "1970-01-01T00:00:01Z"),
    long: key("ends later", "1970-01-01T01:00:00Z"),
    _hidden: directory({ key: key("too") }),
    _other: key("stays"),
  });
  writeFileSync(file, JSON.stringify({ Root, CurrentIndex: 9 }));
  const member = await startMember(kvorumServer()!);
  const run = async (...words: string[]) => {
    // The terminal's clock is at the Unix epoch.
    const terminal = new ScriptedTerminal();
    const exit = await runV2(["--endpoints", `http://${member.endpoint}`, ...words], terminal);
    return { exit, stdout: terminal.stdout, stderr: terminal.stderr };
  };
  try {
    const done = await run("import", "--snap", file, "--hidden", "/_hidden");
    const count = MANY + 4;
    assert.deepEqual(
      [done.exit, done.stdout],
      [
        0,
        `starting to import snapshot ${file} with 10 clients\nfinished importing ${count} keys\n`,
      ],
    );
    const lines = done.stderr.trimEnd().split("\n");
    assert.equal(lines.filter((line) => line.startsWith("copying key: ")).length, count);
    assert.deepEqual(lines.filter((line) => !line.startsWith("copying key: ")).sort(), [
      "entering dir: /",
      "entering dir: /_hidden",
      "entering dir: /many",
      "entering dir: /odd",
      "extending key /short's ttl to 300 seconds",
    ]);
    const read = async (path: string) => {
      const response = await fetch(`http://${member.endpoint}/v2/keys${path}`);
      const { node } = (await response.json()) as {
        node?: { value?: string; ttl?: number; nodes?: object[] };
      };
      return node;
    };
    assert.equal((await read("/many"))?.nodes?.length, MANY);
    assert.equal((await read("/many/k7"))?.value, "value 7");
    assert.equal((await read("/odd/a%20b%252F%3F"))?.value, "x=1&y=ü\n<b>");
    assert.equal((await read("/_hidden/key"))?.value, "too");
    assert.equal(await read("/_other"), undefined);
    const [short, long] = [await read("/short"), await read("/long")];
    assert.ok(short!.ttl! > 0 && short!.ttl! <= 300, `ttl ${short!.ttl}`);
    assert.ok(long!.ttl! > 300 && long!.ttl! <= 3600, `ttl ${long!.ttl}`);

    const hidden = await run("import", "--snap", file, "--hidden", "/none/x");
    assert.deepEqual(hidden, {
      exit: 4,
      stdout: "",
      stderr: "Error:  100: Key not found (/none) [9]\n",
    });
    await run("set", "/clash", "a key");
    const clash = directory({ clash: directory({ below: key("x") }) });
    writeFileSync(file, JSON.stringify({ Root: clash }));
    const failed = await run("import", "--snap", file, "-c", "1");
    assert.equal(failed.exit, 1);
    assert.match(failed.stderr, /^failed to copy key: 104: Not a directory \(\/clash\) \[\d+\]$/m);
  } finally {
    await member.dispose();
    rmSync(folder, { recursive: true, force: true });
  }
});

test("import reports why a file cannot be used", async () => {
  const run = async (...words: string[]) => {
    const terminal = new ScriptedTerminal();
    const exit = await runV2(["import", ...words], terminal);
    return [exit, terminal.stdout, terminal.stderr];
  };
  assert.deepEqual(await run(), [1, "no snapshot file provided (use --snap)\n", ""]);
  assert.deepEqual(await run("--snap", "/none"), [1, "cannot read snapshot file /none\n", ""]);
  const [exit, stdout] = await run("--snap", process.execPath);
  assert.equal(exit, 1);
  assert.match(String(stdout), /^cannot recover the snapshot file: /);
  const [code, , stderr] = await run("--snap", "/none", "-c", "0");
  assert.deepEqual([code, stderr], [1, "at least one client is required, got 0\n"]);
});
