/**
 * Decides which retained copies a node needs.
 *
 * All keys of an agent share one lease, so they vanish when its host crashes. While an agent runs
 * from Consul's files, the members therefore keep copies of its node and services without a lease.
 * The view shows a copy, as failed, only if its original is missing. Earlier releases ignore the
 * copies, and the agent needs no permission for them. An agent that stops cleanly replaces its node's
 * record with one that outlives it, so that a member can distinguish the two cases at any later time.
 */

import { isDeepStrictEqual } from "node:util";
import {
  type CatalogView,
  type Definition,
  definitionKey,
  encodeDefinition,
  type Instance,
  nodeKey,
  type RetainedNode,
  retainedInstanceKey,
  retainedNodeKey,
} from "@kvorum/catalog";
import type { Operation } from "@kvorum/library";

/** A transaction that has no effect if the view that it was planned from is out of date. */
export interface RetentionWrite {
  readonly if: readonly { readonly key: string; readonly revision: number }[];
  readonly do: readonly Operation[];
}

/**
 * Returns the next writes for a node, which may run concurrently. Call it again once the view has
 * them: a node's copy is written before those of its instances, and is deleted after them.
 *
 * @param isDismissed - whether to remove the node if it has failed.
 */
export function retentionWrites(
  view: CatalogView,
  name: string,
  { nowMs, isDismissed }: { readonly nowMs: number; readonly isDismissed: boolean },
): RetentionWrite[] {
  const key = retainedNodeKey(name);
  const guarded = (operation: Operation, ...keys: string[]): RetentionWrite => ({
    if: [nodeKey(name), key, ...keys].map((one) => ({
      key: one,
      revision: view.revisionOfKey(one),
    })),
    do: [operation],
  });
  const { node } = view.nodeFacts(name);
  const stored = view.retainedNode(name);
  let wanted: RetainedNode | null = null;
  if (node?.isRetained) wanted = { address: node.address, metadata: node.metadata, failedAtMs: 0 };
  else if (node?.hasFailed && !isDismissed)
    wanted = { ...stored!, failedAtMs: stored!.failedAtMs || nowMs };
  if (wanted !== null && needsWrite(view, key, wanted, stored)) {
    return [guarded({ put: key, value: JSON.stringify(wanted) })];
  }
  if (wanted !== null && wanted.failedAtMs > 0) return [];
  const instances = view.node(name)?.instances ?? [];
  const writes = instances.flatMap((instance) => {
    const copy = wanted && copyOf(instance);
    const copyKey = retainedInstanceKey(instance);
    if (!needsWrite(view, copyKey, copy, instance.keys.retained?.value ?? null)) return [];
    const operation =
      copy === null ? { delete: copyKey } : { put: copyKey, value: encodeDefinition(copy) };
    return [guarded(operation, definitionKey(instance), copyKey)];
  });
  if (writes.length > 0 || wanted !== null) return writes;
  // The node's checks apply until the agent's services are deleted.
  if (node?.hasLeft && !instances.some(({ keys }) => keys.definition?.value.isCheckedByAgent))
    return [{ ...guarded({ delete: key }), do: [{ delete: key }, { delete: nodeKey(name) }] }];
  return stored === null ? [] : [guarded({ delete: key })];
}

/** Clients control the originals, so a copy that does not read back must not be written forever. */
function needsWrite(view: CatalogView, key: string, wanted: object | null, stored: object | null) {
  if (view.unreadable.has(key)) return wanted === null;
  return !isDeepStrictEqual(JSON.parse(JSON.stringify(wanted)), stored);
}

/** The copy has no checks, because nothing runs them. It is critical for lack of an agent. */
function copyOf(instance: Instance): Definition | null {
  const { definition, hasFailedHost } = instance;
  if (hasFailedHost || !definition?.isCheckedByAgent || definition.extra["consul"] !== true)
    return null;
  return { ...definition, checks: [], needsAgent: true };
}
