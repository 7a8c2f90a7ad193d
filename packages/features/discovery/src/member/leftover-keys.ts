/**
 * Deletes the keys that outlive their instance. No view holds these keys, so they are found by
 * scanning. Every member may do this concurrently, because the writes are conditional.
 */

import {
  DEFAULT_DEREGISTER_AFTER_MS,
  decodeSavedDrain,
  definitionKey,
  type SavedDrain,
  SECRETS_PREFIX,
  SERVICES_PREFIX,
  savedDrainKey,
} from "@kvorum/catalog";
import type { Etcd, Operation } from "@kvorum/library";
import { tryDecode } from "@kvorum/library/catalog";
import type { ExtensionHost } from "@kvorum/server/extension";
import { pause } from "@kvorum/transport";

const SWEEP_INTERVAL_MS = 3_600_000;

export async function sweepPeriodically(
  {
    clock,
    timers,
    replica,
    stopping,
  }: Pick<ExtensionHost, "clock" | "timers" | "replica" | "stopping">,
  etcd: Etcd,
): Promise<void> {
  for (let revision = 0; ;) {
    await pause(SWEEP_INTERVAL_MS, stopping, timers);
    if (stopping.aborted) return;
    if (replica.status().isLearner) continue;
    await expireSavedDrains(etcd, Math.floor(clock.wallMs()));
    await deleteOrphanedSecrets(etcd, revision);
    revision = replica.revision;
  }
}

/**
 * Deletes the credentials of instances that were deregistered by a caller without access to them.
 *
 * @param revision - newer keys are kept, because a member writes them before the definition.
 */
export async function deleteOrphanedSecrets(etcd: Etcd, revision: number): Promise<void> {
  for await (const entry of etcd.scan({ prefix: SECRETS_PREFIX }, { keysOnly: true })) {
    const key = Buffer.from(entry.keyBytes).toString();
    const path = key.slice(SECRETS_PREFIX.length);
    const service = path.slice(0, path.indexOf("/", 1));
    const definition = definitionKey({ service, id: path.slice(service.length + 1) });
    if (entry.revision > revision || entry.lease !== null) continue;
    if ((await etcd.entry(definition)) !== null) continue;
    const conditions = [
      { key: definition, revision: 0 },
      { key, revision: entry.revision },
    ];
    await etcd.transaction({ if: conditions, do: [{ delete: key }] });
  }
}

/**
 * Deletes the drains of applications that have been absent for 72 hours. The start of the absence is
 * stored in the key, and the owner clears it when it registers again. An agent's drain never expires.
 */
export async function expireSavedDrains(etcd: Etcd, nowMs: number): Promise<void> {
  for await (const { key, saved, commit } of absentDrains(etcd)) {
    if (saved.node !== undefined) continue;
    if (saved.absentSinceMs === undefined)
      await commit({ put: key, value: JSON.stringify({ ...saved, absentSinceMs: nowMs }) });
    else if (nowMs - saved.absentSinceMs >= DEFAULT_DEREGISTER_AFTER_MS)
      await commit({ delete: key });
  }
}

/** Deletes the drains that the absent agent of a node would restore. Returns false if it had none. */
export async function deleteSavedDrains(etcd: Etcd, node: string): Promise<boolean> {
  let hasFound = false;
  for await (const { key, saved, commit } of absentDrains(etcd)) {
    if (saved.node !== node) continue;
    hasFound = true;
    await commit({ delete: key });
  }
  return hasFound;
}

interface AbsentDrain {
  readonly key: string;
  readonly saved: SavedDrain;
  /** Has no effect if the drain has changed or the instance has returned. */
  commit(operation: Operation): Promise<unknown>;
}

async function* absentDrains(etcd: Etcd): AsyncGenerator<AbsentDrain> {
  for await (const { keyBytes } of etcd.scan({ prefix: SERVICES_PREFIX }, { keysOnly: true })) {
    const key = Buffer.from(keyBytes).toString();
    const [service = "", id = ""] = key.slice(SERVICES_PREFIX.length).split("/");
    if (key !== savedDrainKey({ service, id })) continue;
    const isAbsent = { key: definitionKey({ service, id }), revision: 0 };
    const { succeeded, results } = await etcd.transaction({ if: [isAbsent], do: [{ get: key }] });
    const entry = succeeded ? results[0] : null;
    const saved = tryDecode(entry, decodeSavedDrain);
    if (saved === null) continue;
    const conditions = [isAbsent, { key, revision: entry!.revision }];
    yield { key, saved, commit: (one) => etcd.transaction({ if: conditions, do: [one] }) };
  }
}
