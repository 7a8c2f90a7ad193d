/** A cluster that was restored from a snapshot: its restore ID, and a schema that was set afterwards. */

import { rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type MemberProcess, repositoryRoot } from "@kvorum/testkit";
import { ROOT } from "./sample-data.ts";
import { runProgram } from "./stored-release.ts";

const KVORUM = join(repositoryRoot, "bin/kvorum");

export const SCHEMA_PREFIX = "checked/";

/**
 * Replaces the data directory of a stopped member.
 * @param command - a restore command of `kvorum`, without the flags that describe the member
 */
export function restore(member: MemberProcess, command: readonly string[]): void {
  rmSync(member.dataDirectory, { recursive: true });
  const { argv } = member;
  const copied = ["--name", "--data-dir", "--initial-cluster", "--initial-advertise-peer-urls"];
  runProgram(KVORUM, [
    ...command,
    ...copied.map((flag) => `${flag}=${argv[argv.indexOf(flag) + 1]}`),
  ]);
}

/** Requires the values under `SCHEMA_PREFIX` to be integers. */
export function setSchema(member: MemberProcess): void {
  const file = join(dirname(member.dataDirectory), "schema.json");
  writeFileSync(file, '{"type":"integer"}');
  const flags = [`--endpoints=${member.clientUrl}`, `--user=${ROOT.name}:${ROOT.password}`];
  runProgram(KVORUM, ["schema", "set", SCHEMA_PREFIX, file, ...flags]);
}

/** Returns the restore ID that a running member reports to its peers. */
export async function restoreIdOf(member: MemberProcess): Promise<string | null> {
  const response = await fetch(`${member.peerUrl}/members`);
  await response.body?.cancel();
  return response.headers.get("X-Kvorum-Restore");
}
