/** The next steps that a subcommand prints. */

import { shellWord } from "@kvorum/base";

export interface Step {
  readonly text: string;
  readonly commands: readonly string[];
}

/** A template tag for a shell command. It quotes each interpolated value as one word. */
export function sh(parts: TemplateStringsArray, ...words: readonly string[]): string {
  return String.raw(parts, ...words.map(shellWord));
}

export function stepLines(steps: readonly Step[]): string[] {
  return steps.flatMap(({ text, commands }, index) => [
    "",
    ...text.split("\n").map((line, row) => (row === 0 ? `${index + 1}. ${line}` : `   ${line}`)),
    ...commands.map((command) => `     ${command}`),
  ]);
}
