/**
 * Joint quorums: decisions that need a majority of two sets of voters, as during a configuration
 * change. docs/spec/raft.md 11.8 and 11.9.
 */

import type { VoteResult } from "./majority.ts";

/** Returns the highest index that both halves have committed. */
export function jointCommitted(halves: { incoming: number; outgoing: number }): number {
  return Math.min(halves.incoming, halves.outgoing);
}

/** Combines two vote results: won if both halves won, lost if either lost, otherwise pending. */
export function jointVote(halves: { incoming: VoteResult; outgoing: VoteResult }): VoteResult {
  const { incoming, outgoing } = halves;
  if (incoming === outgoing) return incoming;
  return incoming === "lost" || outgoing === "lost" ? "lost" : "pending";
}
