/**
 * Checks that all members, and all incarnations of a member, get the same result for each entry and
 * have the same replicated state at the same applied index (P9). The state is compared at regular
 * indexes, when a store is opened, and at the end of a run. `AppliedLog` and HashKV cover the keys.
 */

import { raftpb } from "@kvorum/proto";
import { type ApplyOutcome, KeyspaceError, type Store, USER_ROOT } from "@kvorum/store";
import { followEntries } from "./applied-entries.ts";
import { authText } from "./auth-states.ts";

/** A difference in state usually persists, so it is not necessary to compare after every entry. */
const COMPARED_EVERY = 32;

/** The parts of a state or a result by name, formatted as strings. */
type Parts = Readonly<Record<string, string>>;
type Observations = Map<number, { readonly member: string; readonly parts: Parts }>;

export class ReplicatedStates {
  readonly #states: Observations = new Map();
  readonly #results: Observations = new Map();
  readonly #violation: (text: string) => void;

  constructor(violation: (text: string) => void) {
    this.#violation = violation;
  }

  follow(member: string, store: Store): void {
    this.compare(member, store);
    followEntries(store, {
      before: () => {},
      applied: ({ index, type }, outcome) => {
        if (outcome.isReplay) return;
        this.#observe(this.#results, index, member, resultOf(outcome));
        // The store receives Raft's new configuration only after the change has been applied.
        const isComplete = type !== raftpb.EntryType.EntryConfChange;
        if (isComplete && index % COMPARED_EVERY === 0) this.compare(member, store);
      },
    });
  }

  compare(member: string, store: Store): void {
    // An empty store has only the membership that the member was started with.
    if (store.appliedIndex === 0 || store.hasUnfinishedEntry) return;
    this.#observe(this.#states, store.appliedIndex, member, stateOf(store));
  }

  #observe(observations: Observations, index: number, member: string, parts: Parts): void {
    const known = observations.get(index);
    if (known === undefined) {
      observations.set(index, { member, parts });
      return;
    }
    const name = Object.keys(parts).find((part) => parts[part] !== known.parts[part]);
    if (name === undefined) return;
    this.#violation(
      `P9 members differ in ${name} at index ${index}: ${parts[name]} on ${member}, ${known.parts[name]} on ${known.member}`,
    );
  }
}

function resultOf({ error, response, keyspace }: ApplyOutcome): Parts {
  return {
    "the error": error?.code ?? "none",
    "the response's revision": String(response?.revision),
    "the v2 result": keyspace instanceof KeyspaceError ? keyspace.message : json(keyspace),
  };
}

function stateOf(store: Store): Parts {
  const { alarms, auth, confState, keyspace, lessor, members } = store;
  const leases = sorted(lessor.list()).map((id) => [
    id,
    lessor.timeToLive(id, 0)!.grantedTtlSeconds,
    lessor.keysOf(id),
  ]);
  const raised = alarms.list(0).map(({ memberID, alarm }) => `${memberID}/${alarm}`);
  // Raft excludes a voter that has never started before its removal is applied. See `AbsentVoter`.
  const voters = confState?.voters.filter((id) => members.get(id)?.name !== "") ?? [];
  return {
    revisions: json([store.revision, store.compactRevision, store.keysCount]),
    leases: json(leases),
    alarms: json(raised.sort()),
    auth: authText(auth),
    members: json([members.list, sorted(members.removedIds)]),
    versions: json([members.clusterVersion, members.downgradeTarget]),
    configuration: json(confState && [sorted(voters), sorted(confState.learners)]),
    "the v2 store": json(keyspace.get(USER_ROOT, { isRecursive: true, isSorted: true }).node),
  };
}

const sorted = (ids: readonly bigint[]): bigint[] => ids.toSorted((a, b) => (a < b ? -1 : 1));

const json = (value: unknown): string =>
  value === null
    ? "null"
    : JSON.stringify(value, (_key, part) => (typeof part === "bigint" ? String(part) : part));
