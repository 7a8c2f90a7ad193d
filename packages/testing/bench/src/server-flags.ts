/** The flags that every measured member gets, and which flags a server binary accepts. */

import { spawnSync } from "node:child_process";
import type { ServerCommand } from "@kvorum/testkit";

const helpByProgram = new Map<string, string>();

/** Whether the server's `--help` lists `flag`. */
export function acceptsFlag(
  { argv: [program] }: Pick<ServerCommand, "argv">,
  flag: string,
): boolean {
  let help = helpByProgram.get(program);
  if (help === undefined) {
    const { error, stdout, stderr } = spawnSync(program, ["--help"], { encoding: "utf8" });
    if (error !== undefined) throw error;
    help = stdout + stderr;
    helpByProgram.set(program, help);
  }
  return help.split(/[^\w-]+/).includes(flag);
}

/**
 * Returns the flags to add to those of the harness. `--nice=0` keeps any Kvorum build at the
 * priority and scheduler time slice of Go etcd and the client.
 */
export function benchFlags(command: ServerCommand): string[] {
  const priority = acceptsFlag(command, "--nice") ? ["--nice=0"] : [];
  return ["--quota-backend-bytes", "8589934592", ...priority];
}
