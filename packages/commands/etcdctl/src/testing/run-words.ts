import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { run } from "../run.ts";

/** Runs one command line that needs no server. */
export async function runWords(
  words: readonly string[],
  options: { input?: string; env?: { readonly [name: string]: string } } = {},
): Promise<{ exit: number; stdout: string; stderr: string; terminal: ScriptedTerminal }> {
  const terminal = new ScriptedTerminal(options);
  const exit = await run(words, terminal);
  return { exit, stdout: terminal.stdout, stderr: terminal.stderr, terminal };
}
