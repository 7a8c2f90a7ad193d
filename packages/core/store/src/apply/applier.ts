/**
 * Applies committed log entries. All replicas must produce the same result (docs/spec/apply.md 1 to
 * 5).
 *
 * A request passes through these layers in order: corrupt alarm, no-space alarm, auth, quota,
 * store. An entry is a replay if its index is at or below the stored consistent index, which means
 * that the backend already contains it. A replay changes nothing, except that the three membership
 * setters update in-memory state. After every other entry, the applied marker (index, term) is
 * written to the batch that holds the entry's changes. This happens even if the entry failed or was
 * empty.
 *
 * A request that changes or reads many keys is applied incrementally. The store may be read between
 * steps, and the new revision becomes visible only when the request completes. Until then no other
 * entry is applied, no backend batch is committed and compaction deletes nothing.
 *
 * Request errors are returned as results. Any other failure, such as an undecodable entry or store
 * corruption, is thrown. The member must then stop, because its state may be partially updated.
 */

import { assert, EMPTY_BYTES, finishSteps, latin1ToBytes } from "@kvorum/base";
import { etcdserverpb, RequestError, raftpb } from "@kvorum/proto";
import type { Backend } from "../backend-port.ts";
import type { AlarmCommands, LeaseCommands, MembershipCommands } from "../interfaces.ts";
import type { Keyspace } from "../keyspace-v2/keyspace.ts";
import { deleteRange } from "../kv/delete-range.ts";
import { rangeBody } from "../kv/range.ts";
import { SliceBudget } from "../kv/slice-budget.ts";
import { encodeResponse, PUT_PREVIOUS, writeTxn } from "../kv/txn.ts";
import { type DeferredResponse, WriteReads } from "../kv/write-reads.ts";
import { EntryParser, parsePut } from "../log-entry/entry-parser.ts";
import { AuthField, RequestField } from "../log-entry/request-fields.ts";
import type { Compactor } from "../mvcc/compactor.ts";
import { type MvccStore, PutFields } from "../mvcc/mvcc-store.ts";
import type { ApplyOutcome, CompactionRequested, StoreResponse } from "../response.ts";
import type { AuthLayer } from "./auth-port.ts";
import { ClusterChanges } from "./cluster-changes.ts";
import { LEASE_GRANT_COST_BYTES, putCostOf, type Quota, txnCost } from "./quota.ts";
import { revokeLargeLease } from "./revoke-lease.ts";
import { decodeV2Request } from "./v2-request.ts";

/** A committed entry, as delivered by raft. */
export interface CommittedEntry {
  readonly index: number;
  readonly term: number;
  /** raftpb.EntryType. */
  readonly type: number;
  readonly data: Uint8Array | null;
}

/** The only inputs to apply other than the entry itself. */
export interface ApplyContext {
  /** Monotonic time. Only lease and token timers depend on it. */
  readonly nowMs: number;
}

/** The parts of the store that entries change. */
export interface ApplierParts {
  readonly backend: Backend;
  readonly mvcc: MvccStore;
  readonly compactor: Compactor;
  readonly leases: LeaseCommands;
  readonly alarms: AlarmCommands;
  readonly members: MembershipCommands;
  readonly keyspace: Keyspace;
  readonly quota: Quota;
  readonly auth: AuthLayer;
  /** Whether to persist lease checkpoints even below cluster version 3.6. */
  readonly persistsLeaseCheckpoints: boolean;
}

/** Tag of AlarmResponse.alarms. */
const ALARMS = 0x12;

const REPLAYED: ApplyOutcome = {
  requestField: RequestField.NONE,
  requestId: 0n,
  response: null,
  error: null,
  confChange: null,
  raiseNoSpace: false,
  compaction: null,
  keyspace: null,
  fault: null,
  isReplay: true,
};

/** An entry that is being applied incrementally. */
interface Unfinished {
  readonly entry: CommittedEntry;
  readonly steps: Generator<void, StoreResponse>;
  /**
   * Unblocks backend commits and compaction, which were blocked when the entry first yielded. Null
   * if the entry has not yielded yet.
   */
  release: (() => void) | null;
}

type WriteSteps = Generator<void, DeferredResponse["layout"]>;

const EMPTY_ENTRY: ApplyOutcome = { ...REPLAYED, isReplay: false };

export class Applier {
  readonly #parts: ApplierParts;
  readonly #mvcc: MvccStore;
  readonly #cluster: ClusterChanges;
  readonly #parser: EntryParser = new EntryParser();
  readonly #put: PutFields = new PutFields();
  #consistentIndex: number;
  #consistentTerm: number;
  #appliedIndex = 0;
  #requestId = 0n;
  /** Whether the last request was executed but exceeded the quota. */
  #isOverQuota = false;
  #compaction: CompactionRequested | null = null;
  /** The remaining steps of the current request, if the request is applied incrementally. */
  #steps: Generator<void, StoreResponse> | null = null;
  #unfinished: Unfinished | null = null;

  constructor(parts: ApplierParts, marker: { index: number; term: number }) {
    this.#parts = parts;
    this.#mvcc = parts.mvcc;
    this.#cluster = new ClusterChanges(parts);
    this.#consistentIndex = marker.index;
    this.#consistentTerm = marker.term;
    this.#appliedIndex = marker.index;
  }

  /** Index of the last entry whose changes are included in the store's state. */
  get consistentIndex(): number {
    return this.#consistentIndex;
  }

  /** Term of the entry at `consistentIndex`. */
  get consistentTerm(): number {
    return this.#consistentTerm;
  }

  get hasUnfinishedEntry(): boolean {
    return this.#unfinished !== null;
  }

  /**
   * Applies an entry. If `shouldYield` returns true before the entry is complete, this method yields and
   * returns null. The caller must then resume with `resume`.
   */
  apply(
    entry: CommittedEntry,
    context: ApplyContext,
    shouldYield: (() => boolean) | null,
  ): ApplyOutcome | null {
    assert(this.#unfinished === null, "an entry was applied before the previous one finished");
    // The state already includes this entry, and possibly later entries that overwrote its changes.
    // The stored membership and conf state are also up to date, so raft must not see those changes
    // again.
    if (entry.index <= this.#consistentIndex) return REPLAYED;
    if (entry.index !== this.#appliedIndex + 1 && this.#appliedIndex !== 0) {
      assert(false, `entry ${entry.index} follows ${this.#appliedIndex} in the log`);
    }
    const outcome = this.#applyLive(entry, context);
    if (this.#steps === null) {
      this.#finish(entry);
      return outcome;
    }
    this.#unfinished = { entry, steps: this.#steps, release: null };
    this.#steps = null;
    return this.#takeSteps(this.#unfinished, shouldYield);
  }

  /** Resumes the entry that `apply` left unfinished. */
  resume(shouldYield: (() => boolean) | null): ApplyOutcome | null {
    assert(this.#unfinished !== null, "no entry to resume");
    this.#mvcc.resumeWrite();
    return this.#takeSteps(this.#unfinished, shouldYield);
  }

  #takeSteps(unfinished: Unfinished, shouldYield: (() => boolean) | null): ApplyOutcome | null {
    let outcome: ApplyOutcome;
    try {
      let step = unfinished.steps.next();
      while (step.done !== true) {
        if (shouldYield?.() === true) {
          this.#mvcc.pauseWrite();
          unfinished.release ??= this.#hold();
          return null;
        }
        step = unfinished.steps.next();
      }
      outcome = this.#outcome(step.value, null);
    } catch (thrown) {
      outcome = this.#outcome(null, this.#rejection(thrown));
    }
    this.#unfinished = null;
    this.#finish(unfinished.entry);
    unfinished.release?.();
    return outcome;
  }

  /**
   * Prevents compaction from deleting revisions, and the backend from committing, until the
   * returned function is called.
   */
  #hold(): () => void {
    const { backend } = this.#parts;
    const releaseRevisions = this.#mvcc.holdIndex();
    backend.holdCommits();
    return () => {
      releaseRevisions();
      backend.releaseCommits();
    };
  }

  #finish({ index, term }: CommittedEntry): void {
    this.#consistentIndex = index;
    this.#consistentTerm = term;
    this.#appliedIndex = index;
    this.#parts.backend.setApplied({ index, term, confState: null });
  }

  #applyLive(entry: CommittedEntry, context: ApplyContext): ApplyOutcome {
    if (entry.type === raftpb.EntryType.EntryConfChange) return this.#applyConfChange(entry);
    if (entry.type !== raftpb.EntryType.EntryNormal) {
      assert(false, `entry ${entry.index} has unsupported type ${entry.type}`);
    }
    if (entry.data === null || entry.data.length === 0) return EMPTY_ENTRY;
    const parser = this.#parser;
    parser.parse(entry.data);
    if (parser.isV2) return this.#applyV2(entry);
    this.#requestId = parser.requestId;
    if (this.#requestId === 0n) assert(false, `entry ${entry.index} has no request id`);
    this.#isOverQuota = false;
    this.#compaction = null;
    try {
      return this.#outcome(this.#dispatch(entry, context), null);
    } catch (thrown) {
      return this.#outcome(null, this.#rejection(thrown));
    }
  }

  /**
   * Abandons the write and returns the RequestError. A RequestError may be thrown only before any
   * change has been made. Other errors are rethrown.
   */
  #rejection(thrown: unknown): RequestError {
    if (!(thrown instanceof RequestError)) throw thrown;
    assert(this.#mvcc.changesCount === 0, `a request failed after it had changed keys`);
    this.#mvcc.abandonWrite();
    this.#isOverQuota = false;
    return thrown;
  }

  #outcome(response: StoreResponse | null, error: RequestError | null): ApplyOutcome {
    return {
      requestField: this.#parser.field,
      requestId: this.#requestId,
      response,
      error,
      confChange: null,
      raiseNoSpace: this.#isOverQuota,
      compaction: this.#compaction,
      keyspace: null,
      fault: null,
      isReplay: false,
    };
  }

  /** Returns null if the request continues incrementally in `#steps`. */
  #dispatch(entry: CommittedEntry, context: ApplyContext): StoreResponse | null {
    const parser = this.#parser;
    switch (parser.field) {
      case RequestField.PUT:
        return this.#applyPut();
      case RequestField.TXN:
        return this.#applyTxn(etcdserverpb.decodeTxnRequest(parser.body));
      case RequestField.DELETE_RANGE:
        return this.#applyDelete(etcdserverpb.decodeDeleteRangeRequest(parser.body));
      case RequestField.RANGE:
        return this.#applyRange(etcdserverpb.decodeRangeRequest(parser.body));
      case RequestField.COMPACTION:
        return this.#applyCompaction(etcdserverpb.decodeCompactionRequest(parser.body));
      case RequestField.LEASE_GRANT:
        return this.#applyGrant(etcdserverpb.decodeLeaseGrantRequest(parser.body), context);
      case RequestField.LEASE_REVOKE:
        return this.#applyRevoke(etcdserverpb.decodeLeaseRevokeRequest(parser.body));
      case RequestField.LEASE_CHECKPOINT:
        return this.#applyCheckpoint(
          etcdserverpb.decodeLeaseCheckpointRequest(parser.body),
          context,
        );
      case RequestField.ALARM:
        return this.#applyAlarm(etcdserverpb.decodeAlarmRequest(parser.body));
      case RequestField.CLUSTER_VERSION_SET:
      case RequestField.CLUSTER_MEMBER_ATTR_SET:
      case RequestField.DOWNGRADE_INFO_SET:
        if (parser.field === RequestField.CLUSTER_MEMBER_ATTR_SET)
          this.#parts.members.identifyRestore(this.#requestId);
        this.#cluster.applySetter(parser.field, parser.body);
        return this.#respond(EMPTY_BYTES);
      case RequestField.DOWNGRADE_VERSION_TEST:
        return this.#respond(EMPTY_BYTES);
      default:
        return this.#applyAuth(entry, context);
    }
  }

  // Keys -------------------------------------------------------------------------------------

  #applyPut(): StoreResponse {
    const { alarms, auth, quota } = this.#parts;
    const parser = this.#parser;
    const put = this.#put;
    const mvcc = this.#mvcc;
    parsePut(parser.bytes, parser.bodyStart, parser.bodyEnd, put);
    if (alarms.hasCorrupt) throw new RequestError("Corrupt");
    if (alarms.hasNoSpace) throw new RequestError("NoSpace");
    if (auth.isEnabled) auth.checkPut(parser.caller, put);
    mvcc.checkPut(put);
    this.#isOverQuota = !quota.allows(
      putCostOf({
        keyBytes: put.keyEnd - put.keyStart,
        valueBytes: put.valueEnd - put.valueStart,
      }),
    );
    mvcc.beginWrite();
    mvcc.put(put, PUT_PREVIOUS);
    const revision = mvcc.endWrite();
    return { revision, body: put.wantsPrevious ? mvcc.writer.finish() : EMPTY_BYTES };
  }

  #applyTxn(request: etcdserverpb.TxnRequest): StoreResponse | null {
    const { alarms, auth, quota } = this.#parts;
    const cost = txnCost(request);
    if (alarms.hasCorrupt) throw new RequestError("Corrupt");
    if (cost > 0 && alarms.hasNoSpace) throw new RequestError("NoSpace");
    if (auth.isEnabled) auth.checkTxn(this.#parser.caller, request);
    this.#isOverQuota = !quota.allows(cost);
    const reads = new WriteReads(this.#mvcc);
    return this.#write(writeTxn(this.#mvcc, request, this.#writeBudget(), reads), reads);
  }

  #applyDelete(request: etcdserverpb.DeleteRangeRequest): StoreResponse | null {
    const { alarms, auth } = this.#parts;
    if (alarms.hasCorrupt) throw new RequestError("Corrupt");
    if (auth.isEnabled) auth.checkDeleteRange(this.#parser.caller, request);
    const reads = new WriteReads(this.#mvcc);
    return this.#write(deleteRange(this.#mvcc, request, this.#writeBudget(), reads), reads);
  }

  #writeBudget(): SliceBudget {
    return new SliceBudget(this.#mvcc, this.#mvcc.readSizes.chunkBytes);
  }

  /**
   * Runs the first slice of an incremental write. If more slices remain, stores them in `#steps`
   * and returns null.
   */
  #write(operations: WriteSteps, reads: WriteReads): StoreResponse | null {
    const steps = this.#runWrite(operations, reads);
    const first = steps.next();
    if (first.done === true) return first.value;
    this.#steps = afterYield(steps);
    return null;
  }

  *#runWrite(operations: WriteSteps, { deferred }: WriteReads): Generator<void, StoreResponse> {
    this.#mvcc.beginWrite();
    const layout = yield* operations;
    const body = yield* encodeResponse(layout);
    const revision = this.#mvcc.endWrite();
    if (deferred.length === 0) return { revision, body };
    return { revision, body, deferred: { reads: deferred, layout } };
  }

  #applyRange(request: etcdserverpb.RangeRequest): StoreResponse {
    const { alarms, auth } = this.#parts;
    if (alarms.hasCorrupt) throw new RequestError("Corrupt");
    if (auth.isEnabled) auth.checkRange(this.#parser.caller, request);
    return this.#respond(rangeBody(this.#mvcc, request, finishSteps));
  }

  #applyCompaction(request: etcdserverpb.CompactionRequest): StoreResponse {
    const { alarms, compactor } = this.#parts;
    if (alarms.hasCorrupt) throw new RequestError("Corrupt");
    // Record the request even if the compaction fails. A caller that asked to wait for physical
    // deletion must still wait for earlier compactions.
    this.#compaction = { revision: request.revision, isPhysical: request.physical };
    compactor.schedule(request.revision);
    return this.#respond(EMPTY_BYTES);
  }

  // Leases -----------------------------------------------------------------------------------

  #applyGrant(request: etcdserverpb.LeaseGrantRequest, context: ApplyContext): StoreResponse {
    const { alarms, leases, quota } = this.#parts;
    if (alarms.hasCorrupt) throw new RequestError("Corrupt");
    if (alarms.hasNoSpace) throw new RequestError("NoSpace");
    const fits = quota.allows(LEASE_GRANT_COST_BYTES);
    const ttlSeconds = leases.grant({
      id: request.ID,
      ttlSeconds: request.TTL,
      nowMs: context.nowMs,
    });
    this.#isOverQuota = !fits;
    return this.#respond(
      etcdserverpb.encodeLeaseGrantResponse({ ID: request.ID, TTL: ttlSeconds }),
    );
  }

  /**
   * Deletes the lease's keys in one revision, in key order. Then deletes the lease itself in the
   * same backend batch.
   */
  #applyRevoke(request: etcdserverpb.LeaseRevokeRequest): StoreResponse | null {
    const { alarms, auth, leases } = this.#parts;
    const mvcc = this.#mvcc;
    if (alarms.hasCorrupt) throw new RequestError("Corrupt");
    if (leases.keysCount(request.ID) > mvcc.readSizes.smallKeys) {
      this.#steps = revokeLargeLease(this.#parts, request.ID, this.#parser.caller);
      return null;
    }
    if (auth.isEnabled) auth.checkLeaseRevoke(this.#parser.caller, request.ID);
    const keys = leases.keysOf(request.ID);
    mvcc.beginWrite();
    for (const key of keys) {
      const bytes = latin1ToBytes(key);
      const id = mvcc.index.find(bytes, 0, bytes.length);
      mvcc.counters.deletesTotal++;
      if (id >= 0 && mvcc.index.isLive(id)) mvcc.delete(id, 0);
    }
    mvcc.endWrite();
    leases.remove(request.ID);
    return this.#respond(EMPTY_BYTES);
  }

  #applyCheckpoint(
    request: etcdserverpb.LeaseCheckpointRequest,
    context: ApplyContext,
  ): StoreResponse {
    const { leases, members, persistsLeaseCheckpoints } = this.#parts;
    leases.checkpoint(request.checkpoints, {
      isPersistent: persistsLeaseCheckpoints || isAtLeast36(members.clusterVersion),
      nowMs: context.nowMs,
    });
    return this.#respond(EMPTY_BYTES);
  }

  // Alarms, membership, auth -------------------------------------------------------------------

  #applyAlarm(request: etcdserverpb.AlarmRequest): StoreResponse {
    const { alarms } = this.#parts;
    const member = { memberID: request.memberID, alarm: request.alarm };
    let listed: readonly etcdserverpb.AlarmMember[];
    switch (request.action) {
      case etcdserverpb.AlarmAction.GET:
        listed = alarms.list(request.alarm);
        break;
      case etcdserverpb.AlarmAction.ACTIVATE:
        listed = alarms.activate(member);
        break;
      case etcdserverpb.AlarmAction.DEACTIVATE:
        listed = alarms.deactivate(member);
        break;
      default:
        listed = [];
    }
    const { writer } = this.#mvcc;
    for (const alarm of listed) writer.field(ALARMS, etcdserverpb.encodeAlarmMember(alarm));
    return this.#respond(writer.finish());
  }

  #applyAuth(entry: CommittedEntry, { nowMs }: ApplyContext): StoreResponse {
    const { auth } = this.#parts;
    const { field, body, caller } = this.#parser;
    assert(
      field >= AuthField.ENABLE && field <= AuthField.ROLE_REVOKE_PERMISSION,
      `entry ${entry.index} contains request ${field}, which this version does not support`,
    );
    return this.#respond(auth.apply(field, body, caller, { index: entry.index, nowMs }));
  }

  #applyV2({ data, index }: CommittedEntry): ApplyOutcome {
    const { id, command } = decodeV2Request(data!);
    const fault = this.#cluster.faultOf(command);
    if (command.kind === "attributes") this.#parts.members.identifyRestore(id);
    const keyspace = this.#cluster.applyV2(command, index);
    return { ...EMPTY_ENTRY, requestId: id, response: this.#respond(EMPTY_BYTES), keyspace, fault };
  }

  #applyConfChange(entry: CommittedEntry): ApplyOutcome {
    const change = raftpb.decodeConfChange(entry.data ?? EMPTY_BYTES);
    const error = this.#cluster.changeConfiguration(change);
    return {
      ...EMPTY_ENTRY,
      requestId: change.id,
      error,
      confChange: error === null ? change : { ...change, nodeId: 0n },
    };
  }

  #respond(body: Uint8Array): StoreResponse {
    return { revision: this.#mvcc.revision, body };
  }
}

function* afterYield<Result>(steps: Generator<void, Result>): Generator<void, Result> {
  yield;
  return yield* steps;
}

function isAtLeast36(version: string | null): boolean {
  if (version === null) return false;
  const [major, minor] = version.split(".").map(Number);
  return major! > 3 || (major === 3 && minor! >= 6);
}
