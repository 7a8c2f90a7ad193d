/** Status, compaction, defragmentation, alarms and snapshots. */

import {
  aliased,
  checkArgument,
  checkOptions,
  type Mistake,
  must,
  type Schema,
} from "@kvorum/base/options";
import * as pb from "@kvorum/proto/etcdserverpb";
import { type Client, kv, maintenance } from "@kvorum/transport";
import { type AdminCall, adminCall } from "./admin-call.ts";
import { jsonSafe } from "./json-safe.ts";
import { MAX_SNAPSHOT_ATTEMPTS } from "./limits.ts";
import type { CallOptions } from "./options.ts";
import { callRules } from "./schemas.ts";

/** The status of one member. In JSON, IDs are hexadecimal strings. */
export interface MemberStatus {
  /** The ID of the member that responded. */
  readonly memberId: bigint;
  /** The etcd version that the member implements. */
  readonly version: string;
  /** The ID of the leader, or null if the member has no known leader. */
  readonly leaderId: bigint | null;
  /** True if the member replicates the log but does not vote. */
  readonly isLearner: boolean;
  /** The size of the database file in bytes. */
  readonly sizeBytes: number;
  /** The bytes of the database file that are in use. `defragment()` frees the remainder. */
  readonly sizeInUseBytes: number;
  /**
   * The database size at which the member raises a "no space" alarm, or 0 if the member does not
   * report its quota.
   */
  readonly quotaBytes: number;
  /** The member's current Raft term. */
  readonly raftTerm: number;
  /** The index of the last Raft entry that the member knows to be committed. */
  readonly raftIndex: number;
  /** The index of the last Raft entry that the member has applied. */
  readonly raftAppliedIndex: number;
  /** Active alarms and other problems; empty for a healthy member. */
  readonly errors: readonly string[];
}

/** An active alarm. While an alarm is active, the cluster rejects some or all requests. */
export interface Alarm {
  /** The ID of the member that raised the alarm. In JSON it is a hexadecimal string. */
  readonly memberId: bigint;
  /** `"no space"`: the database exceeded its quota. `"corrupt"`: the member's data is inconsistent. */
  readonly kind: "no space" | "corrupt";
}

const targetMistake: Mistake = [
  ["endpoint", "endpoints", "member", "memberId", "cluster"],
  "create a client with only that member's endpoint",
];
const memberSchema: Schema = { options: callRules, mistakes: [targetMistake] };
const hashSchema: Schema = {
  options: { ...callRules, revision: aliased(must.count, "rev") },
  mistakes: [targetMistake],
};
const compactSchema: Schema = { options: { ...callRules, physical: must.boolean } };

/**
 * Maintenance operations; see `Etcd.maintenance`. `status()`, `defragment()`, `snapshot()` and `hash()` apply
 * to whichever member receives the call. To address one member, use a client with only its endpoint.
 */
export class Maintenance {
  readonly #client: Client;
  readonly #call: AdminCall;

  /** @internal */
  constructor(client: Client) {
    this.#client = client;
    this.#call = adminCall(client, "maintenance");
  }

  /** Returns the status of the member that receives the call. */
  async status(options: CallOptions = {}): Promise<MemberStatus> {
    const status = await this.#call("status", maintenance.status, {}, options, memberSchema);
    return jsonSafe({
      memberId: status.header?.memberId ?? 0n,
      version: status.version,
      leaderId: status.leader === 0n ? null : status.leader,
      isLearner: status.isLearner,
      sizeBytes: status.dbSize,
      sizeInUseBytes: status.dbSizeInUse,
      quotaBytes: status.dbSizeQuota,
      raftTerm: status.raftTerm,
      raftIndex: status.raftIndex,
      raftAppliedIndex: status.raftAppliedIndex,
      errors: status.errors,
    });
  }

  /**
   * Discards the history before `revision`. With `physical`, it resolves only after the old revisions have
   * been removed from the database.
   */
  async compact(
    revision: number,
    options: CallOptions & { readonly physical?: boolean } = {},
  ): Promise<void> {
    const request = { revision, physical: options.physical ?? false };
    await this.#call("compact", kv.compact, request, options, compactSchema);
  }

  /** Defragments one member's database, which releases its free space to the file system. */
  async defragment(options: CallOptions = {}): Promise<void> {
    await this.#call("defragment", maintenance.defragment, {}, options, memberSchema);
  }

  /** Returns the active alarms of all members. */
  async alarms(options: CallOptions = {}): Promise<readonly Alarm[]> {
    const { alarms } = await this.#call("alarms", maintenance.alarm, {}, options);
    return alarms.map(({ memberID, alarm }) =>
      jsonSafe<Alarm>({
        memberId: memberID,
        kind: alarm === pb.AlarmType.CORRUPT ? "corrupt" : "no space",
      }),
    );
  }

  /** Clears an alarm. Fix the cause first, or the alarm will be raised again. */
  async disarm(alarm: Alarm, options: CallOptions = {}): Promise<void> {
    checkArgument("maintenance.disarm()", "kind", alarm.kind, must.oneOf("no space", "corrupt"));
    const kind = alarm.kind === "corrupt" ? pb.AlarmType.CORRUPT : pb.AlarmType.NOSPACE;
    const action = pb.AlarmAction.DEACTIVATE;
    const request = { action, memberID: alarm.memberId, alarm: kind };
    await this.#call("disarm", maintenance.alarm, request, options);
  }

  /**
   * Streams a backup of the database in chunks, in the format of `etcdctl snapshot save`. It has no timeout
   * unless `timeoutMs` is set.
   *
   * @example
   * await writeFile("backup.db", etcd.maintenance.snapshot());
   */
  async *snapshot(options: CallOptions = {}): AsyncGenerator<Uint8Array, void, void> {
    checkOptions("maintenance.snapshot()", options, memberSchema);
    const { clock } = this.#client;
    const { timeoutMs = null } = options;
    const startMs = clock.monotonicMs();
    let hasStarted = false;
    for (let attempt = 1; ; attempt++) {
      const spentMs = clock.monotonicMs() - startMs;
      const leftMs = timeoutMs === null ? null : Math.max(0, timeoutMs - spentMs);
      const call = { ...options, timeoutMs: leftMs };
      const stream = await this.#client.stream(maintenance.snapshot, call);
      try {
        stream.send({});
        stream.halfClose();
        for await (const { blob } of stream) {
          hasStarted = true;
          yield blob;
        }
        return;
      } catch (error) {
        // The token may have expired since the last call; the next attempt authenticates first.
        if (hasStarted || attempt === MAX_SNAPSHOT_ATTEMPTS) throw error;
        if (!this.#client.renewsIdentity(error)) throw error;
      } finally {
        stream.cancel();
      }
    }
  }

  /** Transfers leadership to another member. The call must reach the current leader. */
  async moveLeader(memberId: bigint, options: CallOptions = {}): Promise<void> {
    await this.#call("moveLeader", maintenance.moveLeader, { targetID: memberId }, options);
  }

  /**
   * Returns a checksum of one member's keys up to `revision` (default: the latest). Consistent members
   * return the same hash for the same `revision` and `compactRevision`.
   */
  async hash(options: CallOptions & { readonly revision?: number } = {}): Promise<{
    readonly hash: number;
    readonly revision: number;
    readonly compactRevision: number;
  }> {
    const request = { revision: options.revision ?? 0 };
    const response = await this.#call("hash", maintenance.hashKv, request, options, hashSchema);
    const { hash, hashRevision: revision, compactRevision } = response;
    return { hash, revision, compactRevision };
  }
}
