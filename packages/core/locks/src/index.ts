/** Locks and elections on any store accessible through RecipeCalls. */
export type { RecipeCalls, WatchStart } from "./calls.ts";
export {
  campaign,
  currentLeader,
  type ObservedLeader,
  observeLeaders,
  observeLeadership,
  proclaim,
  resign,
  type WonElection,
} from "./election.ts";
export { type AcquiredLock, acquireLock, tryLock } from "./lock.ts";
export {
  type Candidate,
  isWaiter,
  queueRange,
  waiterKey,
  waiterNames,
  waitForOwner,
  waitForRelease,
} from "./queue.ts";
