/** Runs `kvorum backup` in tests. */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { kvorumServer, MemberProcess } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import type { ClusterBackupStatus } from "../../writer/status.ts";

const env = { ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };

export function backup(...words: string[]) {
  const terminal = Object.assign(new ScriptedTerminal({ env }), { wallMs: Date.now });
  return runKvorum(["backup", ...words], { terminal });
}

/** Returns the JSON output of a command that must succeed. */
export async function backupJson(...words: string[]) {
  const { exit, stdout, stderr } = await backup(...words, "-w", "json");
  assert.equal(exit, 0, stderr + stdout);
  return JSON.parse(stdout);
}

/** Polls the status, and returns the first member for which `condition` holds. */
export async function waitForWriter(
  connection: readonly string[],
  condition: (status: NonNullable<ClusterBackupStatus["members"][number]["backup"]>) => boolean,
) {
  for (;;) {
    const { stdout } = await backup("status", ...connection, "-w", "json");
    const { members }: ClusterBackupStatus = stdout === "" ? { members: [] } : JSON.parse(stdout);
    const found = members.find(
      (member) => member.backup?.role === "writer" && condition(member.backup),
    );
    if (found !== undefined) return { name: found.name, ...found.backup! };
    await sleep(100);
  }
}

export function waitForRevision(connection: readonly string[], revision: number) {
  return waitForWriter(connection, ({ archived }) => (archived?.revision ?? 0) >= revision);
}

/** Restores into the directory of a new single member, and starts it. */
export async function startRestored(words: readonly string[], flags: readonly string[] = []) {
  const member = await MemberProcess.prepare({ command: kvorumServer()!, flags });
  try {
    const result = await backupJson("restore", ...words, ...restoreFlags(member));
    await member.start();
    return { member, result, [Symbol.asyncDispose]: () => member.dispose() };
  } catch (error) {
    await member.dispose();
    throw error;
  }
}

export function restoreFlags({ name, dataDirectory, peerUrl }: MemberProcess): string[] {
  return [
    `--name=${name}`,
    `--data-dir=${dataDirectory}`,
    `--initial-cluster=${name}=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
}
