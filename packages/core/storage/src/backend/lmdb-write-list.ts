/**
 * The `lmdb` package tracks its writes in a linked list, and never unlinks the finished ones. A minor
 * garbage collection treats every old object as live. Once one node has been promoted, it therefore
 * promotes all later nodes too, with the promise of each appended record.
 */

import { queueMicrotask } from "@kvorum/base/microtask";
import type { RootDatabase } from "lmdb";

export interface WriteNode {
  next: WriteNode | null;
}

/** The argument of `aftercommit`: the transaction's first node, and the node after its last one. */
export interface FinishedWrites {
  readonly next: WriteNode;
  readonly last: WriteNode;
}

export function unlinkFinishedWrites(root: Pick<RootDatabase, "on">): void {
  // The package still has to traverse the nodes, which it does synchronously after this event.
  root.on("aftercommit", (writes: unknown) =>
    queueMicrotask(() => unlink(writes as FinishedWrites)),
  );
}

function unlink(writes: FinishedWrites): void {
  for (let node: WriteNode | null = writes.next; node !== null && node !== writes.last;) {
    const next: WriteNode | null = node.next;
    node.next = null;
    node = next;
  }
}
