/** The next steps that a subcommand prints. */

import { join } from "node:path";
import { shellWord } from "@kvorum/base";
import type { Member } from "../cluster/inventory.ts";
import { UPLOAD_DIR } from "../cluster/layout.ts";

/** A host on which SSH logs in as root may have no sudo. */
const SUDO = "$(command -v sudo)";

export interface Step {
  readonly text: string;
  readonly commands: readonly string[];
}

/** A template tag for a shell command. It quotes each interpolated value as one word. */
export function sh(parts: TemplateStringsArray, ...words: readonly string[]): string {
  return String.raw(parts, ...words.map(shellWord));
}

/** Returns the command that copies files of a member's folder to the SSH user's home on its host. */
export function upload(
  directory: string,
  { name, host }: Member,
  files: readonly string[],
): string {
  const unpack = `mkdir -pm 700 ${UPLOAD_DIR} && tar -xf - -C ${UPLOAD_DIR}`;
  return `${sh`tar -cf - -C ${join(directory, name)}`} ${files.map(shellWord).join(" ")} | ${sh`ssh ${host} ${unpack}`}`;
}

/**
 * Returns the command that runs an uploaded script and then `next` as root on each host. It is
 * one line, because ssh would consume any further lines that are pasted with it.
 */
export function runUploaded(members: readonly Member[], script: string, ...next: string[]): string {
  const remote = [
    `${SUDO} sh ${UPLOAD_DIR}/${script}`,
    `rm -r ${UPLOAD_DIR}`,
    ...next.map((command) => `${SUDO} ${command}`),
  ].join(" && ");
  const hosts = members.map(({ host }) => shellWord(host)).join(" ");
  return `for host in ${hosts}; do ssh -t "$host" ${shellWord(remote)}; done`;
}

export function stepLines(steps: readonly Step[]): string[] {
  return steps.flatMap(({ text, commands }, index) => [
    "",
    ...text.split("\n").map((line, row) => (row === 0 ? `${index + 1}. ${line}` : `   ${line}`)),
    ...commands.map((command) => `     ${command}`),
  ]);
}
