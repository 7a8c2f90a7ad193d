/**
 * Counts the v2 store's share of each prefix. That store is an unordered tree, in which a scan has no
 * position to compare changes with, so it is counted again after it has changed.
 */

import type { ReplicaView } from "@kvorum/server/extension";
import { treeOf, USER_ROOT } from "@kvorum/store";
import type { PrefixCounter } from "./prefix-counters.ts";

const NODES_PER_STEP = 2048;

export function* countV2(
  store: Pick<ReplicaView, "v2Node">,
  counters: readonly PrefixCounter[],
): Generator<void, void> {
  let visited = 0;
  for (const counter of counters) {
    const { prefix } = counter;
    const directory = store.v2Node(prefix.slice(0, prefix.lastIndexOf("/") + 1));
    const amount = { keys: 0, bytes: 0 };
    const before = { ...counter.v2 };
    for (const child of directory?.children?.values() ?? []) {
      if (++visited % NODES_PER_STEP === 0) yield;
      if (!child.path.startsWith(prefix, USER_ROOT.length)) continue;
      for (const { path, value } of treeOf(child)) {
        amount.keys++;
        amount.bytes += path.length - USER_ROOT.length + value.length;
        if (++visited % NODES_PER_STEP === 0) yield;
      }
    }
    // Keep the growth of writes during the count, which it may have missed.
    counter.v2 = {
      keys: amount.keys + counter.v2.keys - before.keys,
      bytes: amount.bytes + counter.v2.bytes - before.bytes,
    };
  }
}
