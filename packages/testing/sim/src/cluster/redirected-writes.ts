/**
 * Checks that a write that Raft has seen is never redirected, because its client would send it
 * again. The history checkers cover the opposite order, in which a redirected write takes effect.
 */

import { assert } from "@kvorum/base";
import type { RawNode } from "@kvorum/raft";
import type { GrpcMember } from "@kvorum/server/member";

/** The errors after which Go's client or Kvorum's sends a write again. */
const RETRIED_ERRORS = new Set(["Redirected", "ContextDeadlineExceeded", "NoLeader"]);

export function checkRedirectedWrites({ replica: { proposals } }: GrpcMember, node: RawNode): void {
  /** The pending requests that have not appeared in an entry. */
  const unseen = new Set<Buffer>();
  const proposeEntries = node.propose.bind(node);
  node.propose = (entries, isBound) => {
    const rejection = proposeEntries(entries, isBound);
    if (rejection !== null || unseen.size === 0) return rejection;
    const data = Buffer.concat(entries.filter((entry) => entry !== null));
    for (const request of unseen) if (data.includes(request)) unseen.delete(request);
    return rejection;
  };
  const propose = proposals.propose.bind(proposals);
  proposals.propose = (field, view, waiter, ...rest) => {
    const request = Buffer.from(view);
    unseen.add(request);
    // After AuthOldRevision, the waiter is reused for a new proposal, which gets its own check.
    let isSettled = false;
    const settled = waiter.settled.bind(waiter);
    waiter.settled = (...outcome) => {
      isSettled = true;
      settled(...outcome);
    };
    const failed = waiter.failed.bind(waiter);
    waiter.failed = (error) => {
      const isUnseen = unseen.delete(request);
      // The request of a caller that has left cannot be distinguished from its identical retry.
      assert(
        isUnseen || isSettled || waiter.isWanted === false || !RETRIED_ERRORS.has(error.code),
        `a write that Raft has seen got ${error.code}`,
      );
      failed(error);
    };
    propose(field, view, waiter, ...rest);
  };
}
