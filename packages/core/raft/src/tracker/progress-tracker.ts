/**
 * Tracks the active configuration, each member's progress and election votes. Computes the commit
 * index, election results and quorum liveness. docs/spec/raft.md 11 and 13.1.
 *
 * `members` holds exactly the voters and the learners, sorted by id. Code that sends
 * or logs per member iterates over that list, so that runs are deterministic.
 */

import { majorityCommitted, majorityVote, type VoteResult } from "../quorum/majority.ts";
import { type Configuration, EMPTY_CONFIGURATION } from "./configuration.ts";
import type { Progress } from "./progress.ts";

export class ProgressTracker {
  configuration: Configuration = EMPTY_CONFIGURATION;
  /** Ascending by id. */
  members: readonly Progress[] = [];
  /** The local member's progress, or null if it is not in the configuration. */
  self: Progress | null = null;
  readonly #selfId: bigint;
  readonly #votes = new Map<bigint, boolean>();
  #voters: readonly Progress[] = [];
  readonly #scratch: number[] = [];

  constructor(selfId: bigint) {
    this.#selfId = selfId;
  }

  install(configuration: Configuration, members: readonly Progress[]): void {
    this.configuration = configuration;
    this.members = members;
    this.self = this.find(this.#selfId);
    this.#voters = members.filter(({ isLearner }) => !isLearner);
  }

  /**
   * Finds a member by linear scan. Clusters are small, and comparing 64-bit ids is faster than
   * hashing them.
   */
  find(id: bigint): Progress | null {
    const members = this.members;
    for (let i = 0; i < members.length; i++) {
      const progress = members[i]!;
      if (progress.id === id) return progress;
    }
    return null;
  }

  isVoter(id: bigint): boolean {
    return this.configuration.voters.includes(id);
  }

  /**
   * Returns the highest index that is replicated on a quorum, or Infinity if there are no voters.
   */
  committed(): number {
    const voters = this.#voters;
    const indexes = this.#scratch;
    indexes.length = 0;
    for (let i = 0; i < voters.length; i++) indexes.push(voters[i]!.match);
    return majorityCommitted(indexes);
  }

  /**
   * Returns the highest read position that a quorum has confirmed, or Infinity if there are no
   * voters.
   */
  confirmedReadPosition(): number {
    const voters = this.#voters;
    const positions = this.#scratch;
    positions.length = 0;
    for (let i = 0; i < voters.length; i++) positions.push(voters[i]!.readPosition);
    return majorityCommitted(positions);
  }

  /** Whether a quorum has been active since the last check. */
  isQuorumActive(): boolean {
    return countVotes(this.#voters, (progress) => progress.recentActive).result === "won";
  }

  clearVotes(): void {
    this.#votes.clear();
  }

  /** Records a member's vote. Only its first vote is counted. */
  recordVote(id: bigint, isGranted: boolean): void {
    if (!this.#votes.has(id)) this.#votes.set(id, isGranted);
  }

  /** Returns the member's recorded vote, or null if it has not voted. */
  recordedVote(id: bigint): boolean | null {
    return this.#votes.get(id) ?? null;
  }

  /** Counts the votes of non-learners and returns the counts and the result. */
  tallyVotes(): { granted: number; rejected: number; result: VoteResult } {
    return countVotes(this.#voters, (progress) => this.#votes.get(progress.id));
  }
}

function countVotes(
  voters: readonly Progress[],
  voteOf: (progress: Progress) => boolean | undefined,
): { granted: number; rejected: number; result: VoteResult } {
  let granted = 0;
  let rejected = 0;
  for (const progress of voters) {
    const vote = voteOf(progress);
    if (vote === true) granted++;
    else if (vote === false) rejected++;
  }
  const result = majorityVote({ granted, rejected, missing: voters.length - granted - rejected });
  return { granted, rejected, result };
}
