/** Runs a `kvorum` command line inside the test's process. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { bytesToText } from "@kvorum/base";
import { run } from "@kvorum/cli";
import type { Command } from "@kvorum/command-kit";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string;
  /**
   * The terminal to use. Pass one if the test calls `interrupt()` or reads the output while the
   * command runs.
   */
  readonly terminal?: ScriptedTerminal;
  readonly table?: Command;
}

export async function runKvorum(words: readonly string[], options: RunOptions = {}) {
  const terminal = options.terminal ?? new ScriptedTerminal(options);
  const exit = await run(words, terminal, options.table);
  return { exit, stdout: terminal.stdout, stderr: terminal.stderr };
}

/** Splits the `kvorum` command in `output` as a shell does. */
export function printedCommand(output: string): string[] {
  const [, line] = /^ {2}kvorum (.*)$/m.exec(output) ?? assert.fail(output);
  const words = execFileSync("bash", ["-c", `printf '%s\\0' ${line}`]);
  return bytesToText(words).split("\0").slice(0, -1);
}
