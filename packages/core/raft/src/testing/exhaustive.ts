/**
 * Explores every behaviour of a small cluster within given bounds: all delivery orders, lost and
 * duplicated messages, crashes, and elections at any time.
 *
 * A member is deterministic, so its state depends only on its inputs. Member states are interned.
 * Each transition is computed once, by replaying the inputs on a new member, and is then cached. A
 * cluster state thus consists of the numbers of three member states, the numbers of the in-flight
 * messages, and the remainder of each bound. This turns millions of steps into cache lookups.
 *
 * Invariants L1 to L10 of docs/spec/raft.md 19 are checked whenever a member state is computed. G1
 * to G4, G6 to G8 and G10 are checked in every cluster state.
 */

import { AssertionError, latin1ToBytes } from "@kvorum/base";
import { isResponseType, type Message, MessageType } from "../messages.ts";
import { majorityOf } from "../quorum/majority.ts";
import { renderProgress } from "../tracker/progress.ts";
import { Cluster, type SimulatedMember } from "./cluster.ts";
import { renderEntry, renderMessage } from "./render.ts";

export interface Bounds {
  readonly membersCount: number;
  /** The highest term that an election may reach. The first election is for term 2. */
  readonly maxTerm: number;
  readonly proposals: number;
  readonly crashes: number;
  readonly heartbeats: number;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  /** If true, storage writes are separate steps that interleave with all other events. */
  readonly isAsync: boolean;
  /** The search fails if there are more states than this. */
  readonly maxStates: number;
}

type Input =
  | { readonly kind: "campaign" | "propose" | "heartbeat" | "append" | "crash" }
  | { readonly kind: "deliver"; readonly message: Message };

/** A state of one member, with the inputs that lead to it. */
interface MemberState {
  readonly number: number;
  readonly member: SimulatedMember;
  readonly inputs: readonly Input[];
  readonly id: bigint;
  readonly transitions: Map<string, Transition>;
}

interface Transition {
  readonly to: MemberState;
  /** Numbers of the messages that the input sends. */
  readonly sends: readonly number[];
}

interface ClusterState {
  readonly members: readonly MemberState[];
  /**
   * The numbers of all messages sent so far, ascending. Each may be delivered any number of times,
   * or never.
   */
  readonly network: readonly number[];
  readonly left: readonly [proposals: number, crashes: number, heartbeats: number];
  /** The leader of each term. */
  readonly leaders: readonly (bigint | null)[];
}

export interface SearchResult {
  /**
   * `statesCount` is the number of distinct combinations of member states. `expandedCount` is the
   * number of cluster states, including their networks, that were expanded.
   */
  readonly statesCount: number;
  readonly expandedCount: number;
  readonly memberStatesCount: number;
  readonly leadersCount: number;
  readonly maxCommitted: number;
}

export function searchExhaustively(bounds: Bounds): SearchResult {
  return new Search(bounds).run();
}

const ELECTION_TICKS = 1000;
const MAX_APPEND_WORK = 2;

class Search {
  readonly #bounds: Bounds;
  readonly #states = new Map<string, MemberState>();
  readonly #messages: Message[] = [];
  readonly #messageNumbers = new Map<string, number>();
  /**
   * For each state without its network, the message sets with which that state was seen. Sets that
   * are subsets of another are omitted.
   */
  readonly #seen = new Map<string, (readonly number[])[]>();
  /** States still to be expanded, indexed by network size. */
  readonly #pending: ClusterState[][] = [];
  #expandedCount = 0;
  #leadersCount = 0;
  #maxCommitted = 0;

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
  }

  run(): SearchResult {
    const { membersCount, proposals, crashes, heartbeats } = this.#bounds;
    const ids = Array.from({ length: membersCount }, (_, i) => BigInt(i + 1));
    this.#visit({
      members: ids.map((id) => this.#materialise(id, []).state),
      network: [],
      left: [proposals, crashes, heartbeats],
      leaders: [],
    });
    for (let state = this.#next(); state !== null; state = this.#next()) this.#expand(state);
    return {
      statesCount: this.#seen.size,
      expandedCount: this.#expandedCount,
      memberStatesCount: this.#states.size,
      leadersCount: this.#leadersCount,
      maxCommitted: this.#maxCommitted,
    };
  }

  #visit(state: ClusterState): void {
    const key = keyOf(state);
    const networks = this.#seen.get(key);
    if (networks === undefined) {
      this.#seen.set(key, [state.network]);
      this.#check(state);
      if (this.#seen.size > this.#bounds.maxStates) {
        throw new AssertionError(`more than ${this.#bounds.maxStates} states`);
      }
    } else {
      // Skip this state if it was already seen with a superset of these messages, because that
      // state allows all the same transitions.
      if (networks.some((larger) => isSubset(state.network, larger))) return;
      this.#seen.set(key, [
        ...networks.filter((smaller) => !isSubset(smaller, state.network)),
        state.network,
      ]);
    }
    this.#pending[state.network.length] ??= [];
    this.#pending[state.network.length]!.push(state);
  }

  /**
   * Returns the pending state with the most messages, because it subsumes the most other states.
   */
  #next(): ClusterState | null {
    while (this.#pending.length > 0) {
      const state = this.#pending[this.#pending.length - 1]?.pop();
      if (state === undefined) this.#pending.pop();
      else if (this.#seen.get(keyOf(state))!.includes(state.network)) return state;
    }
    return null;
  }

  #expand(state: ClusterState): void {
    this.#expandedCount++;
    const { left, network } = state;
    const [proposals, crashes, heartbeats] = left;
    for (const [position, { member }] of state.members.entries()) {
      const { core } = member;
      if (core.role !== "leader" && core.term < this.#bounds.maxTerm) {
        // Members are symmetric, so only the first member starts the first election.
        if (network.length === 0 && position > 0) continue;
        this.#take(state, position, { kind: "campaign" }, left);
      }
      if (core.role === "leader") {
        if (proposals > 0) {
          const rest = [proposals - 1, crashes, heartbeats] as const;
          this.#take(state, position, { kind: "propose" }, rest);
        }
        if (heartbeats > 0) {
          const rest = [proposals, crashes, heartbeats - 1] as const;
          this.#take(state, position, { kind: "heartbeat" }, rest);
        }
      }
      if (member.appendWork.length > 0) {
        this.#take(state, position, { kind: "append" }, left);
      }
      if (crashes > 0) {
        const rest = [proposals, crashes - 1, heartbeats] as const;
        this.#take(state, position, { kind: "crash" }, rest);
      }
    }
    for (const number of network) {
      const message = this.#messages[number]!;
      const position = Number(message.to) - 1;
      // Let pending storage writes finish first. Otherwise, redelivering a message would queue
      // unbounded work.
      if (state.members[position]!.member.appendWork.length >= MAX_APPEND_WORK) continue;
      this.#take(state, position, { kind: "deliver", message }, left);
    }
  }

  #take(state: ClusterState, position: number, input: Input, left: ClusterState["left"]): void {
    const { to, sends } = this.#transition(state.members[position]!, input);
    const members = state.members.slice();
    members[position] = to;
    let { leaders } = state;
    const { core } = to.member;
    if (core.role === "leader" && leaders[core.term] !== core.id) {
      const known = leaders[core.term];
      if (known) throw new AssertionError(`G1 violated: ${known}, ${core.id} lead ${core.term}`);
      const list = Array.from({ length: this.#bounds.maxTerm + 1 }, (_, i) => leaders[i] ?? null);
      list[core.term] = core.id;
      leaders = list;
      this.#leadersCount++;
    }
    const network = this.#live(union(state.network, sends), members, left);
    this.#visit({ members, network, left, leaders });
  }

  /** Returns the network without the messages that can have no effect in any future state. */
  #live(
    network: readonly number[],
    members: readonly MemberState[],
    [, crashes]: ClusterState["left"],
  ): readonly number[] {
    const { checkQuorum, preVote, isAsync } = this.#bounds;
    // Keep all messages if old terms can still matter. With checkQuorum or preVote, members respond
    // to messages from old terms. A crash may also lose a term that is not yet stored.
    if (checkQuorum || preVote || (isAsync && crashes > 0)) return network;
    const isLive = (number: number): boolean => {
      const { type, to, term } = this.#messages[number]!;
      const { core } = members[Number(to) - 1]!.member;
      if (term !== core.term) return term > core.term;
      // Drop responses that are addressed to a follower. Only a candidate or leader uses responses,
      // and a follower cannot become either within the same term.
      if (isResponseType(type) && core.role === "follower") return false;
      return !(type === MessageType.MsgVoteResp && core.role === "leader");
    };
    return network.every(isLive) ? network : network.filter(isLive);
  }

  #transition(from: MemberState, input: Input): Transition {
    const key = input.kind === "deliver" ? String(this.#numberOf(input.message)) : input.kind;
    let known = from.transitions.get(key);
    if (known === undefined) {
      const { state, sent } = this.#materialise(from.id, [...from.inputs, input]);
      known = { to: state, sends: sent.map((message) => this.#numberOf(message)) };
      from.transitions.set(key, known);
    }
    return known;
  }

  #numberOf(message: Message): number {
    const text = `${renderMessage(message)} ${message.context ?? ""}`;
    let number = this.#messageNumbers.get(text);
    if (number === undefined) {
      number = this.#messages.length;
      this.#messages.push(message);
      this.#messageNumbers.set(text, number);
    }
    return number;
  }

  /**
   * Builds a new member and replays `inputs` on it. `sent` holds the messages that the last input
   * sends.
   */
  #materialise(id: bigint, inputs: readonly Input[]): { state: MemberState; sent: Message[] } {
    const { membersCount, preVote, checkQuorum, isAsync } = this.#bounds;
    const cluster = new Cluster("single member");
    const voters = Array.from({ length: membersCount }, (_, i) => BigInt(i + 1));
    const member = cluster.add(
      id,
      {
        draw: () => 0,
        electionTicks: ELECTION_TICKS,
        heartbeatTicks: 1,
        preVote,
        yieldPreVotes: preVote,
        checkQuorum,
        asyncStorageWrites: isAsync,
      },
      { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    );
    let sent: Message[] = [];
    for (const input of inputs) {
      cluster.network = [];
      this.#give(cluster, member, input);
      sent = cluster.network;
    }
    const text = describe(member);
    let state = this.#states.get(text);
    if (state === undefined) {
      state = { number: this.#states.size, member, inputs, id, transitions: new Map() };
      this.#states.set(text, state);
    }
    return { state, sent };
  }

  #give(cluster: Cluster, member: SimulatedMember, input: Input): void {
    switch (input.kind) {
      case "campaign":
        cluster.input(member, (node) => node.campaign());
        break;
      case "propose":
        // The data includes the proposer, term and index, so that entries of different origin
        // differ.
        cluster.input(member, (node) =>
          node.propose([latin1ToBytes(`${node.id}/${node.term}/${node.lastIndex}`)]),
        );
        break;
      case "heartbeat":
        cluster.input(member, (node) => node.tick());
        break;
      case "append":
        cluster.processAppend(member);
        break;
      case "crash":
        cluster.crash(member);
        cluster.restart(member);
        break;
      case "deliver":
        cluster.input(member, (node) => node.step(input.message));
        break;
    }
    // Applying entries does not affect other members, so it is done immediately.
    while (member.node.hasReady() || member.applyWork.length > 0) {
      if (member.node.hasReady()) cluster.handleReady(member);
      while (member.applyWork.length > 0) cluster.processApply(member);
    }
  }

  #check(state: ClusterState): void {
    const { members } = state;
    for (const { member } of members) {
      const { core } = member;
      const { committed } = core.log;
      this.#maxCommitted = Math.max(this.#maxCommitted, committed);
      if (core.role !== "leader") continue;
      const term = core.log.term(committed);
      const holders = members.filter((other) => other.member.durable.term(committed) === term);
      if (holders.length < majorityOf(members.length)) {
        throw new AssertionError(`G7 violated: ${committed} is durable on ${holders.length}`);
      }
    }
    for (const [i, a] of members.entries()) {
      for (const b of members.slice(i + 1)) {
        checkPair(a.member, b.member);
        checkPair(b.member, a.member);
      }
    }
  }
}

/** Returns a key for the state that excludes its network. */
function keyOf(state: ClusterState): string {
  const numbers = state.members.map(({ number }) => number);
  return `${numbers}|${state.left}|${state.leaders.map((id) => id ?? 0n)}`;
}

/** Both lists must be in ascending order. */
function isSubset(part: readonly number[], whole: readonly number[]): boolean {
  if (part.length > whole.length) return false;
  let at = 0;
  for (const number of part) {
    while (at < whole.length && whole[at]! < number) at++;
    if (whole[at] !== number) return false;
  }
  return true;
}

/** Adds numbers to an ascending list, keeping it sorted and free of duplicates. */
function union(list: readonly number[], added: readonly number[]): readonly number[] {
  const fresh = added.filter((number) => !list.includes(number));
  return fresh.length === 0 ? list : [...new Set([...list, ...fresh])].sort((a, b) => a - b);
}

function checkPair(a: SimulatedMember, b: SimulatedMember): void {
  const fail = (number: string): never => {
    throw new AssertionError(`${number} violated by ${describe(a)} and ${describe(b)}`);
  };
  const left = a.core.log;
  const right = b.core.log;
  const committed = Math.min(left.committed, right.committed);
  if (left.term(committed) !== right.term(committed)) fail("G3");
  let isEqual = true;
  for (let index = Math.min(left.lastIndex(), right.lastIndex()); index >= 2; index--) {
    const isSame = left.term(index) === right.term(index);
    if (isSame) isEqual = false;
    else if (!isEqual) fail("G2");
  }
  const holds = left.term(right.committed) === right.term(right.committed);
  const isFresh = right.isUpToDate({ term: left.lastTerm(), index: left.lastIndex() });
  if (isFresh && !holds) fail("G6");
  if (a.core.role !== "leader") return;
  if (b.core.role === "leader" && a.core.term === b.core.term) fail("G1");
  if (b.core.term < a.core.term && !holds) fail("G4");
  if (right.lastTerm() === a.core.term && right.lastIndex() > left.lastIndex()) fail("G10");
}

/** Serializes all state that determines a member's future behaviour. */
function describe(member: SimulatedMember): string {
  const { core, durable } = member;
  const { log, tracker } = core;
  const entries = log.entriesFrom(log.firstIndex(), Number.POSITIVE_INFINITY);
  const progress = tracker.members.map((one) => {
    const { sentCommit, recentActive } = one;
    const window = one.inflights.indexes();
    const vote = tracker.recordedVote(one.id);
    return `${one.id} ${renderProgress(one)} ${sentCommit} ${recentActive} ${window} ${vote}`;
  });
  const stored = durable.hardState();
  return [
    `${core.id} ${core.role} ${core.term} ${core.vote} ${core.lead} ${core.electionElapsed}`,
    `${log.committed} ${log.applying} ${log.applied} ${log.unstable.offset}`,
    `${log.unstable.offsetInProgress} ${core.pendingConfIndex} ${core.uncommittedBytes}`,
    typeof entries === "string" ? entries : entries.map(renderEntry).join(","),
    `${stored.term} ${stored.vote} ${stored.commit} ${durable.lastIndex()}`,
    `${durable.term(durable.lastIndex())}`,
    ...progress,
    ...member.appendWork.map((message) => renderMessage(message)),
  ].join(";");
}
