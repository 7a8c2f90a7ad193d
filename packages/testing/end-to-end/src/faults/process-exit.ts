/** Helpers that check whether a member exits in time and which reason it logs. */

import assert from "node:assert/strict";
import { type ExitState, HANG_LIMIT_MS, type MemberProcess } from "@kvorum/testkit";

export interface FatalLine {
  readonly msg: string;
  readonly error?: string;
}

export interface ProcessEnd {
  readonly exit: ExitState;
  /** Wall-clock time in milliseconds. */
  readonly endedMs: number;
}

/**
 * Resolves when the running member exits. If it is still running after `limitMs`, kills it and
 * rejects. Call this before the action that should make the member exit.
 */
export async function endOf(member: MemberProcess, limitMs = HANG_LIMIT_MS): Promise<ProcessEnd> {
  let goesOn = false;
  const timer = setTimeout(() => {
    goesOn = true;
    void member.kill();
  }, limitMs);
  const exit = await member.exited;
  const endedMs = Date.now();
  clearTimeout(timer);
  assert.ok(!goesOn, `the member goes on:\n${member.output.slice(-3000)}`);
  return { exit, endedMs };
}

/** Returns the first log line at level fatal. Fails the test if there is none. */
export function fatalLine(output: string): FatalLine {
  for (const line of output.split("\n")) {
    if (line.startsWith('{"level":"fatal"')) return JSON.parse(line) as FatalLine;
  }
  assert.fail(`no fatal log line in:\n${output.slice(-3000)}`);
}
