/**
 * Chooses the member that writes to a shared destination. The election only avoids duplicate work.
 * The archive stays correct even if several members write concurrently.
 */

export interface Candidate {
  readonly id: bigint;
  readonly isLeader: boolean;
  readonly isWriter: boolean;
  /**
   * Whether the member is in contact with the leader. A writer is also unhealthy if it has been
   * failing for a long time.
   */
  readonly isHealthy: boolean;
  /** Whether the member has written to the destination or resumed a chain there. */
  readonly hasChain: boolean;
}

/**
 * @param peers - the other reachable members with the same destination.
 * @param mayTakeOver - false while a member that did not respond may still be the writer.
 */
export function shouldWrite(
  self: Candidate,
  peers: readonly Candidate[],
  mayTakeOver: boolean,
): boolean {
  const writers = peers.filter(({ isWriter, isHealthy }) => isWriter && isHealthy);
  if (self.isWriter) {
    // A failing writer keeps retrying until another writer succeeds, so that every member
    // eventually gets to try.
    return !writers.some((other) => (self.isHealthy ? other.id < self.id : other.hasChain));
  }
  if (writers.length > 0 || !self.isHealthy || !mayTakeOver) return false;
  const precedes = (other: Candidate): boolean =>
    other.isLeader === self.isLeader ? other.id < self.id : self.isLeader;
  return !peers.some((other) => other.isHealthy && precedes(other));
}
