/**
 * Tracks the active configuration, each member's progress and election votes. Computes the commit
 * index, election results and quorum liveness. docs/spec/raft.md 11 and 13.1.
 *
 * `members` holds exactly the voters of both halves and the learners, sorted by id. Code that sends
 * or logs per member iterates over that list, so that runs are deterministic.
 */

import { jointCommitted, jointVote } from "../quorum/joint.ts";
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
  #incoming: readonly Progress[] = [];
  #outgoing: readonly Progress[] = [];
  readonly #scratch: number[] = [];

  constructor(selfId: bigint) {
    this.#selfId = selfId;
  }

  install(configuration: Configuration, members: readonly Progress[]): void {
    this.configuration = configuration;
    this.members = members;
    this.self = this.find(this.#selfId);
    this.#incoming = this.#progressOf(configuration.voters);
    this.#outgoing = this.#progressOf(configuration.votersOutgoing);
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
    return this.configuration.voters.includes(id) || this.configuration.votersOutgoing.includes(id);
  }

  /**
   * Returns the highest index that is replicated on a quorum, or Infinity if there are no voters.
   */
  committed(): number {
    return jointCommitted({
      incoming: this.#committedBy(this.#incoming),
      outgoing: this.#committedBy(this.#outgoing),
    });
  }

  /**
   * Returns the highest read position that a quorum has confirmed, or Infinity if there are no
   * voters.
   */
  confirmedReadPosition(): number {
    return jointCommitted({
      incoming: this.#readPositionBy(this.#incoming),
      outgoing: this.#readPositionBy(this.#outgoing),
    });
  }

  /** Whether a quorum has been active since the last check. */
  isQuorumActive(): boolean {
    return this.#decide((progress) => progress.recentActive) === "won";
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
    let granted = 0;
    let rejected = 0;
    for (const progress of this.members) {
      if (progress.isLearner) continue;
      const vote = this.#votes.get(progress.id);
      if (vote === true) granted++;
      else if (vote === false) rejected++;
    }
    return { granted, rejected, result: this.#decide((progress) => this.#votes.get(progress.id)) };
  }

  #progressOf(ids: readonly bigint[]): readonly Progress[] {
    return this.members.filter((progress) => ids.includes(progress.id));
  }

  #committedBy(voters: readonly Progress[]): number {
    const indexes = this.#scratch;
    indexes.length = 0;
    for (let i = 0; i < voters.length; i++) indexes.push(voters[i]!.match);
    return majorityCommitted(indexes);
  }

  #readPositionBy(voters: readonly Progress[]): number {
    const positions = this.#scratch;
    positions.length = 0;
    for (let i = 0; i < voters.length; i++) positions.push(voters[i]!.readPosition);
    return majorityCommitted(positions);
  }

  #decide(voteOf: (progress: Progress) => boolean | undefined): VoteResult {
    return jointVote({
      incoming: countVotes(this.#incoming, voteOf),
      outgoing: countVotes(this.#outgoing, voteOf),
    });
  }
}

function countVotes(
  voters: readonly Progress[],
  voteOf: (progress: Progress) => boolean | undefined,
): VoteResult {
  let granted = 0;
  let rejected = 0;
  for (const progress of voters) {
    const vote = voteOf(progress);
    if (vote === true) granted++;
    else if (vote === false) rejected++;
  }
  return majorityVote({ granted, rejected, missing: voters.length - granted - rejected });
}
