/** `kvorum cert revoke`: stores the revocation of public keys in the cluster and in its directory. */

import { existsSync } from "node:fs";
import { CommandError, ExitCode, invalidInput, type Run } from "@kvorum/command-kit";
import {
  addRecord,
  isProxyList,
  nonEnforcingMembers,
  noteOpenRecords,
  readRecords,
  type Session,
  usesCaOf,
} from "@kvorum/feature-kit/command";
import { cluster } from "@kvorum/transport";
import type { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { peerUrl } from "../cluster/inventory.ts";
import { type KnownKey, knownKeys, recordRevoked } from "../cluster/key-register.ts";
import { FileBatch } from "../files/file-batch.ts";
import { connectWithout } from "../revocation/administrator.ts";
import { type ListedMember, protectMembers } from "../revocation/member-guard.ts";
import { moveAside } from "../revocation/move-aside.ts";
import { retryIdempotent } from "../revocation/retry.ts";
import { targetsOf } from "../revocation/targets.ts";
import { findCluster } from "./ca-source.ts";
import { defineOfflineRun } from "./offline-run.ts";

export const run: Run = defineOfflineRun(async (session) => {
  let directory = findCluster(session.flags, session.args.filter(existsSync));
  const known = directory && knownKeys(directory);
  const keys = targetsOf(session.args, known);
  const remaining = known?.filter((key) => !keys.includes(key)) ?? [];

  const client = await connectWithout(session, keys, remaining);
  // This read needs the root role and a quorum, so a command that lacks either changes no file.
  const stored = await readRecords(client, "revocations");
  const { members } = await client.unary(cluster.memberList, { linearizable: true });
  if (isProxyList(members)) {
    throw invalidInput(
      "nothing was revoked, because a gRPC proxy hides which keys the members use. Set --endpoints to the members.",
    );
  }
  if (directory !== null && !(await isDirectoryOf(session, directory, members))) {
    if (keys.some((key) => known!.includes(key))) {
      throw invalidInput(
        `nothing was revoked, because the endpoints are not those of the cluster in ${directory.path}`,
      );
    }
    directory = null;
  }
  await protectMembers(session, { client, members, directory }, keys);

  // The directory comes first, so that doctor reports a revocation that then fails.
  if (directory !== null) recordInDirectory(directory, keys);
  const retry = <Result>(step: () => Promise<Result>) => retryIdempotent(step, session.signal);
  for (const { keyId } of keys) {
    if (!stored.includes(keyId)) await retry(() => addRecord(client, "revocations", keyId));
  }
  const missing = await retry(() => nonEnforcingMembers(session, client, "revocations"));
  const nowMs = session.terminal.wallMs();
  const moves = keys.flatMap((key) =>
    directory ? moveAside(directory, key, remaining, nowMs) : [],
  );

  const revoked = keys.map(({ name, keyId }) => ({ name, keyId }));
  session.print({ revoked, nonEnforcingMembers: missing }, [
    ...revoked.map(({ name, keyId }) => `Revoked the key ${keyId} of ${name}.`),
    ...moves,
    ...(missing.length === 0
      ? ["Every member enforces this, and has closed the affected connections."]
      : []),
    "A restore from an earlier snapshot file undoes a revocation. Run this command again after one.",
  ]);
  if (directory === null) session.note("No directory of kvorum init records this revocation.");
  await noteOpenRecords(session, client, "revocations");
  if (missing.length > 0) throw notEnforced(missing);
});

export async function isDirectoryOf(
  session: Session,
  { path, inventory }: ClusterDirectory,
  members: readonly ListedMember[],
): Promise<boolean> {
  const { tls } = await session.connection();
  if (tls !== null && usesCaOf(path, tls())) return true;
  // Local clusters have the same default URLs, so only a CA distinguishes them.
  if (tls !== null && inventory.isLocal) return false;
  const urls = members.flatMap(({ peerURLs }) => peerURLs);
  return inventory.members.some((member) => urls.includes(peerUrl(member)));
}

function recordInDirectory({ path }: ClusterDirectory, keys: readonly KnownKey[]): void {
  using batch = new FileBatch();
  for (const key of keys) if (!key.isRevoked) recordRevoked(batch, path, key);
  batch.commit();
}

function notEnforced(members: Awaited<ReturnType<typeof nonEnforcingMembers>>): CommandError {
  const lines = members.map(({ name, state, reason }) =>
    state === "unable"
      ? `  ${name} ${reason}. It accepts the key until you upgrade it, or give it a CRL.`
      : `  ${name} ${reason}. It rejects the key once it reaches the leader.`,
  );
  const summary = "the revocation is stored, but not every member enforces it:";
  return new CommandError(ExitCode.Error, [summary, ...lines].join("\n"));
}
