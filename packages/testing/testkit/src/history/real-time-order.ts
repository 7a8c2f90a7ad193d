/**
 * Real-time checks that do not depend on the store's contents. A response's revision must be at
 * least the highest revision observed before the call, and the revision of a mutation must be
 * strictly higher (P2). If a request is rejected because its revision is compacted or in the
 * future, the rejection must be consistent with the history (P13).
 */

import type { Operation } from "./history.ts";
import { type Observations, revisionReported } from "./observations.ts";
import { operationText } from "./operation-text.ts";
import { canWrite, didWrite, isLocal } from "./request-reach.ts";
import type { ViolationList } from "./violation-list.ts";

export function checkRealTime(
  operation: Operation,
  observations: Observations,
  violations: ViolationList,
): void {
  if (operation.outcome === "rejected") checkRejection(operation, observations, violations);
  if (operation.outcome !== "done") return;
  const { calledAt } = operation;
  if (operation.method === "Range" && operation.request.revision > 0 && !isLocal(operation)) {
    const compacted = observations.compactFloorAt(calledAt);
    if (operation.request.revision < compacted) {
      const text = `a read below revision ${compacted}, which was compacted before, was answered`;
      violations.report("P2", "compaction", text, [operation]);
    }
  }
  if (operation.method === "Compact") {
    const compacted = observations.compactFloorAt(calledAt);
    if (operation.request.revision <= compacted) {
      const text = `a compaction of what was compacted to ${compacted} before was not refused`;
      violations.report("P2", "compaction", text, [operation]);
    }
  }
  if (isLocal(operation)) return;
  const floor = observations.floorAt(calledAt);
  const revision = revisionReported(operation);
  if (revision > floor || (revision === floor && !didWrite(operation))) return;
  const teller = observations.tellerAt(calledAt);
  const who = teller.watches.length > 0 ? `watch ${teller.watches[0]}` : "an answer";
  const text = `answered with revision ${revision}; before the call ${who} had told of ${floor}`;
  violations.add({
    promise: "P2",
    kind: canWrite(operation) ? "order" : "stale read",
    text: `${operationText(operation)}: ${text}`,
    operations: [operation.id, ...teller.operations],
    watches: teller.watches,
  });
}

function checkRejection(
  operation: Operation,
  observations: Observations,
  violations: ViolationList,
): void {
  if (operation.method !== "Range" && operation.method !== "Compact") return;
  const { revision } = operation.request;
  if (operation.errorCode === "Compacted") {
    const compacted = observations.compactCeilingAt(operation.endedAt!);
    const isReason = operation.method === "Range" ? compacted > revision : compacted >= revision;
    if (!isReason && revision > 0) {
      const text = `refused as compacted, yet no compaction above ${compacted} had been asked for`;
      violations.report("P13", "refusal without reason", text, [operation]);
    }
  } else if (operation.errorCode === "FutureRev" && !isLocal(operation)) {
    const floor = observations.floorAt(operation.calledAt);
    if (revision <= floor) {
      const text = `refused as future, yet revision ${floor} had been told before`;
      violations.report("P2", "stale read", text, [operation]);
    }
  }
}
