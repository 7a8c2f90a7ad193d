/**
 * Cluster-wide Raft invariants, labeled as in docs/spec/raft.md 19 and checked after each step for
 * the members that changed:
 * - G1: at most one leader per term.
 * - G2: log matching.
 * - G3: agreement on committed entries.
 * - G4: leader completeness.
 * - G8: votes and acknowledgments survive a restart.
 * - G12: a leader commits only up to an entry of its term.
 * - L3: term, vote and commit index never regress.
 *
 * The raft package checks its own test clusters far more thoroughly. This checker must be cheap
 * enough to run at every step of complete members, and it catches failures that only their disks
 * and snapshots can cause.
 */

import { AssertionError } from "@kvorum/base";
import { type Entry, type Message, MessageType, type RawNode } from "@kvorum/raft";

interface Seen {
  term: number;
  vote: bigint;
  committed: number;
  lastIndex: number;
  lastTerm: number;
  isLeader: boolean;
}

/** Identifies an entry. The entry at a given index and term must be the same in every log. */
interface LogRecord {
  readonly hash: number;
  readonly previousTerm: number;
}

interface CommitRecord {
  readonly term: number;
  /**
   * The term in which the entry was committed. This is the term of the first member that is seen to
   * commit the entry, which equals the term of the leader that committed it.
   */
  readonly committedIn: number;
}

export class RaftInvariants {
  readonly #leaders = new Map<number, bigint>();
  readonly #records = new Map<number, Map<number, LogRecord>>();
  readonly #committed = new Map<number, CommitRecord>();
  readonly #seen = new WeakMap<RawNode, Seen>();
  /** The vote that each member sent in each term, across all its incarnations. */
  readonly #votes = new Map<string, bigint>();
  readonly #promises = new Map<bigint, { term: number; ackedTerm: number; ackedIndex: number }>();
  elections = 0;

  /**
   * Checks a member whose state may have changed.
   * @throws AssertionError
   */
  check(node: RawNode): void {
    const { core } = node;
    const { log } = core;
    const isLeader = core.role === "leader";
    let seen = this.#seen.get(node);
    if (seen === undefined) {
      seen = { term: 0, vote: 0n, committed: 0, lastIndex: -1, lastTerm: -1, isLeader: false };
      this.#seen.set(node, seen);
    }
    const lastIndex = log.lastIndex();
    const lastTerm = log.lastTerm();
    const { vote } = core;
    if (core.term !== seen.term || vote !== seen.vote) this.#checkVote(node, seen);
    if (lastIndex !== seen.lastIndex || lastTerm !== seen.lastTerm) this.#checkLog(node);
    if (log.committed !== seen.committed) this.#checkCommitted(node, seen.committed);
    if (isLeader && (!seen.isLeader || core.term !== seen.term)) this.#checkLeader(node);
    else if (isLeader && log.committed > seen.committed && log.term(log.committed) !== core.term) {
      fail("G12", `${hex(core.id)} committed ${log.committed}, which is older than its term`);
    }
    seen.term = core.term;
    seen.vote = vote;
    seen.committed = log.committed;
    seen.lastIndex = lastIndex;
    seen.lastTerm = lastTerm;
    seen.isLeader = isLeader;
  }

  /** The highest commit index observed on any member. */
  get committedIndex(): number {
    return this.#committed.size === 0 ? 0 : Math.max(...this.#committed.keys());
  }

  /**
   * Records the vote or acknowledgment in an outgoing message. The sender must still honor it after
   * a restart (G8). Checks the committed entries in an append.
   */
  sent(message: Message): void {
    if (message.type === MessageType.MsgApp) this.#checkAppend(message);
    if (message.reject) return;
    const promise = this.#promiseOf(message.from);
    if (message.type === MessageType.MsgVoteResp) {
      const key = `${message.from}/${message.term}`;
      const known = this.#votes.get(key);
      if (known !== undefined && known !== message.to) {
        const voters = `${hex(known)} and ${hex(message.to)}`;
        fail("G1", `${hex(message.from)} voted for ${voters} in term ${message.term}`);
      }
      this.#votes.set(key, message.to);
      if (message.term > promise.term) promise.term = message.term;
    } else if (message.type === MessageType.MsgAppResp) {
      if (message.term > promise.term || message.term > promise.ackedTerm) {
        promise.ackedTerm = message.term;
        promise.ackedIndex = message.index;
      } else if (message.term === promise.ackedTerm && message.index > promise.ackedIndex) {
        promise.ackedIndex = message.index;
      }
      if (message.term > promise.term) promise.term = message.term;
    }
  }

  /** Checks that a restarted member still has the term, vote and entries that it acknowledged. */
  reopened(node: RawNode): void {
    const { core } = node;
    const { term, ackedTerm, ackedIndex } = this.#promiseOf(core.id);
    const name = hex(core.id);
    if (core.term < term) {
      fail("G8", `${name} came back in term ${core.term}, it had answered in term ${term}`);
    }
    const vote = this.#votes.get(`${core.id}/${core.term}`);
    if (vote !== undefined && core.vote !== vote) {
      fail("G8", `${name} came back without its vote for ${hex(vote)} in term ${core.term}`);
    }
    if (core.term === ackedTerm && core.log.lastIndex() < ackedIndex) {
      fail("G8", `${name} came back with ${core.log.lastIndex()}, it acknowledged ${ackedIndex}`);
    }
  }

  /** A leader reads old entries from its ring buffer or its WAL, which `check` does not see. */
  #checkAppend({ from, index, logTerm, entries, commit }: Message): void {
    const isWrongTerm = (at: number, term: number): boolean =>
      at <= commit && (this.#committed.get(at)?.term ?? term) !== term;
    if (isWrongTerm(index, logTerm)) fail("G3", `${hex(from)} sent term ${logTerm} for ${index}`);
    for (const entry of entries) {
      const { Index, Term } = entry;
      if (Index > commit) break;
      const record = this.#records.get(Index)?.get(Term);
      if (isWrongTerm(Index, Term) || (record !== undefined && record.hash !== hashOf(entry))) {
        fail("G2", `${hex(from)} sent an entry ${Index}/${Term} that is not the committed one`);
      }
    }
  }

  #promiseOf(id: bigint): { term: number; ackedTerm: number; ackedIndex: number } {
    let promise = this.#promises.get(id);
    if (promise === undefined) {
      promise = { term: 0, ackedTerm: 0, ackedIndex: 0 };
      this.#promises.set(id, promise);
    }
    return promise;
  }

  #checkVote({ core }: RawNode, seen: Seen): void {
    if (core.term < seen.term) fail("L3", `${hex(core.id)} went back to term ${core.term}`);
    if (core.term === seen.term && seen.vote !== 0n && core.vote !== seen.vote) {
      fail("L3", `${hex(core.id)} changed its vote in term ${core.term}`);
    }
  }

  #checkLeader({ core }: RawNode): void {
    this.elections++;
    const known = this.#leaders.get(core.term);
    if (known !== undefined && known !== core.id) {
      fail("G1", `${hex(known)} and ${hex(core.id)} both lead in term ${core.term}`);
    }
    this.#leaders.set(core.term, core.id);
    for (const [index, { term, committedIn }] of this.#committed) {
      // A leader may win an election for an older term late. Such a leader need not have the
      // entries that were committed in a later term.
      if (committedIn >= core.term || index < core.log.firstIndex() - 1) continue;
      if (core.log.term(index) !== term) {
        fail("G4", `${hex(core.id)} leads in term ${core.term} without committed entry ${index}`);
      }
    }
  }

  #checkLog({ core }: RawNode): void {
    const { log } = core;
    const first = log.firstIndex();
    // Scan backward from the last index to the first entry that is already recorded.
    let index = log.lastIndex();
    const unknown: Entry[] = [];
    while (index >= first) {
      const slice = log.entriesFrom(Math.max(first, index - 31), Number.POSITIVE_INFINITY);
      if (typeof slice === "string") return;
      let isKnown = false;
      for (let i = index - Math.max(first, index - 31); i >= 0; i--) {
        const entry = slice[i]!;
        const record = this.#records.get(entry.Index)?.get(entry.Term);
        if (record !== undefined) {
          if (record.hash !== hashOf(entry)) {
            fail("G2", `${hex(core.id)} holds another entry ${entry.Index}/${entry.Term}`);
          }
          const before = log.term(entry.Index - 1);
          if (typeof before === "number" && before !== record.previousTerm) {
            fail("G2", `${hex(core.id)} holds ${entry.Index}/${entry.Term} behind another entry`);
          }
          isKnown = true;
          break;
        }
        unknown.push(entry);
      }
      if (isKnown) break;
      index = Math.max(first, index - 31) - 1;
    }
    for (const entry of unknown) {
      const before = log.term(entry.Index - 1);
      if (typeof before !== "number") continue;
      let terms = this.#records.get(entry.Index);
      if (terms === undefined) {
        terms = new Map();
        this.#records.set(entry.Index, terms);
      }
      terms.set(entry.Term, { hash: hashOf(entry), previousTerm: before });
    }
  }

  #checkCommitted({ core }: RawNode, before: number): void {
    const { log } = core;
    if (log.committed < before) {
      fail("L3", `${hex(core.id)} took its commit index back from ${before} to ${log.committed}`);
    }
    for (let index = Math.max(before + 1, log.firstIndex() - 1); index <= log.committed; index++) {
      const term = log.term(index);
      if (typeof term !== "number" || index === 0) continue;
      const known = this.#committed.get(index);
      if (known === undefined) this.#committed.set(index, { term, committedIn: core.term });
      else if (known.term !== term) {
        fail("G3", `${hex(core.id)} committed ${index} of term ${term}, others of ${known.term}`);
      }
    }
  }
}

/** Checks that a reopened store ends at an entry of the log, and not at one that replaced it in memory. */
export function checkStoreAgainstLog(
  { core }: RawNode,
  { appliedIndex, appliedTerm }: { readonly appliedIndex: number; readonly appliedTerm: number },
): void {
  const term = core.log.term(appliedIndex);
  if (term === appliedTerm) return;
  fail("G3", `${hex(core.id)} stores ${appliedIndex}/${appliedTerm}, but its log has term ${term}`);
}

function hashOf(entry: Entry): number {
  let hash = entry.Type + 1;
  const { Data: data } = entry;
  if (data === null) return hash;
  for (let i = 0; i < data.length; i++) hash = Math.imul(hash ^ data[i]!, 0x01000193);
  return hash;
}

function hex(id: bigint): string {
  return id.toString(16);
}

function fail(number: string, what: string): never {
  throw new AssertionError(`${number} violated: ${what}`);
}
