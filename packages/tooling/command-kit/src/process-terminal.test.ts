import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { closeSync, existsSync, openSync } from "node:fs";
import { text } from "node:stream/consumers";
import { test } from "node:test";

const FULL = "/dev/full";
const module = new URL("./index.ts", import.meta.url).href;

/** Runs a script that writes to stdout and stderr, and returns its captured output. */
function write(stdio: readonly ["ignore", number | "pipe", number | "pipe"]): string {
  const script = `
    import { ProcessTerminal } from ${JSON.stringify(module)};
    const terminal = new ProcessTerminal();
    terminal.writeError("begins, ");
    try {
      terminal.writeOut("result");
    } catch (error) {
      terminal.writeError(\`\${error.name} \${error.exitCode}: \${error.message}\`);
    }`;
  const args = ["--input-type=module", "-e", script];
  const { stdout, stderr } = spawnSync(process.execPath, args, { stdio: [...stdio] });
  return `${stdout ?? ""}${stderr ?? ""}`;
}

test("ENOSPC on stdout fails the command, but ENOSPC on stderr is ignored", {
  skip: existsSync(FULL) ? false : `no ${FULL} on this system`,
}, () => {
  const full = openSync(FULL, "w");
  try {
    assert.equal(
      write(["ignore", full, "pipe"]),
      "begins, CommandError 6: stdout: ENOSPC: no space left on device, write",
    );
    assert.equal(write(["ignore", "pipe", full]), "result");
  } finally {
    closeSync(full);
  }
});

test("on Windows, the arguments are not read from /proc", () => {
  const script = `
    import { processArguments } from ${JSON.stringify(module)};
    Object.defineProperty(process, "platform", { value: "win32" });
    process.argv = ["node", "script", "\\ufffd"];
    console.log(processArguments().join());`;
  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "--eval", script]);
  assert.equal(String(stdout), "\ufffd\n");
});

/** Reads the first line of `input`, and then prints `expression`. */
async function afterFirstLine(input: string, expression: string, closes = true): Promise<string> {
  const script = `
    import { ProcessTerminal } from ${JSON.stringify(module)};
    const terminal = new ProcessTerminal();
    terminal.readLine();
    terminal.writeOut(${expression});`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", script]);
  child.stdin.write(input);
  if (closes) child.stdin.end();
  return await text(child.stdout);
}

test("readInput() includes the input that was read with an earlier line", async () => {
  const value = `a\r\n\n${"b".repeat(5000)}`;
  assert.equal(await afterFirstLine(`password\n${value}`, "terminal.readInput()"), value);
});

test("inputLines() continues after readLine(), up to EOF or its timeout", async () => {
  const lines = (timeoutMs: number) =>
    `(await Array.fromAsync(terminal.inputLines(${timeoutMs}))).join()`;
  assert.equal(await afterFirstLine("a\nb\nc", lines(600_000)), "b,c");
  assert.equal(await afterFirstLine("a\nb\npartial", lines(1), false), "b");
});
