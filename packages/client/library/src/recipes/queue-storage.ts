/**
 * The keys of a queue and the transactions on them. All keys are under `<name>/`:
 *
 * - `items/<id>`: the encoded value. IDs sort by priority, then by push order.
 * - `claims/<id>`: exists while the item is unavailable. It is attached either to a worker's lease
 *   or to an unrenewed lease that expires at the end of a delay. Delays therefore use the
 *   server's clock.
 * - `attempts/<id>`: an AttemptRecord, created by the first claim.
 * - `dead/<id>` and `dead-attempts/<id>`: the value and record of a dead letter.
 * - `ids/<chosen ID>`: the ID of the item whose producer chose that ID; see queue-ids.ts.
 * - `fence`: exists once a call has had an unknown outcome; see queue-fence.ts.
 *
 * `kvorum import --prune` and `revert` recognize this layout; see `queue.ts` in key-formats.
 */

import { utf8ToBytes } from "@kvorum/base";
import { ClientError } from "@kvorum/transport";
import { clientClosed } from "../client-closed.ts";
import { type Entry, ownBytes } from "../entry.ts";
import { keyText } from "../keys.ts";
import type { Lease } from "../lease.ts";
import { DEFAULT_CALL_TIMEOUT_MS } from "../limits.ts";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";
import type { Condition, EncodedTransaction, Operation } from "../transaction.ts";
import { CompactedError, needsReload, WatchRefusedError } from "../watch.ts";
import type { QueueCounts } from "./queue-counts.ts";
import { type Fence, FencedWriter, unlessDenied } from "./queue-fence.ts";
import { chosenIdOf, indexKey, releasingId } from "./queue-ids.ts";
import { Settlement } from "./queue-settlement.ts";
import { withinTime } from "./within-time.ts";

export interface AttemptRecord {
  /** The number of times that the item was delivered. */
  readonly attempts: number;
  /** True if the last attempt has finished and a retry has been scheduled. */
  readonly isScheduled?: boolean;
  /** The error that the latest nack() reported. */
  readonly error?: string;
}

/**
 * An unclaimed item. The `guard` conditions pass as long as the item stays unclaimed and its record
 * is unchanged.
 */
export interface Candidate {
  readonly id: string;
  readonly record: AttemptRecord;
  readonly guard: readonly Condition<Uint8Array>[];
}

const NO_VALUE = new Uint8Array(0);

/**
 * Parses an attempt record. A missing or malformed record is treated as zero attempts, so that it
 * cannot block the item.
 */
export function parseRecord(entry: Entry<unknown> | null | undefined): AttemptRecord {
  try {
    const record = JSON.parse(keyText(entry?.valueBytes ?? NO_VALUE) ?? "") as AttemptRecord;
    return Number.isSafeInteger(record.attempts) ? record : { attempts: 0 };
  } catch {
    return { attempts: 0 };
  }
}

function encodeRecord(record: AttemptRecord): Uint8Array {
  return utf8ToBytes(JSON.stringify(record));
}

function nextAttempt({ record }: Candidate): AttemptRecord {
  return { ...record, attempts: record.attempts + 1, isScheduled: false };
}

interface ClaimedEntries {
  readonly claim: Entry<Uint8Array>;
  readonly item: Entry<Uint8Array>;
}

/** Finds the branch that succeeded in the nested transactions of `QueueStorage.claim()`. */
function claimedEntries([outcome]: readonly unknown[]): ClaimedEntries | null {
  if (outcome === undefined) return null;
  const { succeeded, results } = outcome as { succeeded: boolean; results: Entry<Uint8Array>[] };
  return succeeded ? { claim: results[2]!, item: results[3]! } : claimedEntries(results);
}

export class QueueStorage {
  readonly #keys: Store<Uint8Array>;
  readonly #fenced: FencedWriter;

  /** @param keys - the namespace `<name>/`. */
  constructor(keys: Store<unknown>) {
    this.#keys = keys.bytes().retrying();
    this.#fenced = new FencedWriter(keys.bytes());
  }

  /**
   * Stores a new item, which becomes available after `delaySeconds`. Returns false if `guard` fails.
   *
   * @param item.revision - the revision of a read that precedes this call.
   */
  async add(
    item: { readonly id: string; readonly value: Uint8Array; readonly revision: number },
    {
      delaySeconds,
      guard,
    }: { readonly delaySeconds: number; readonly guard: EncodedTransaction | null },
    call: CallOptions,
  ): Promise<boolean> {
    const { id, value, revision } = item;
    const key = `items/${id}`;
    const puts: Operation<Uint8Array>[] = [{ put: key, value }];
    if (delaySeconds > 0) puts.push(await this.#delay(id, delaySeconds, call));
    const adding = await this.#unlessIdIsTaken(id, puts, call);
    const operations =
      guard === null ? adding : [{ transaction: { if: [guard.asCondition()], do: adding } }];
    const resultOf = ([outcome]: readonly unknown[]): boolean =>
      guard === null || (outcome as { succeeded: boolean }).succeeded;
    const recover = async (fence: Fence | null, options: CallOptions) =>
      (await this.#wasPut(key, revision, fence, options)) || null;
    return await this.#fenced.writeOnce({ revision, operations, resultOf, recover }, call);
  }

  /** If the conditions fail, an item with the chosen ID has existed at some time during the call. */
  async #unlessIdIsTaken(
    id: string,
    puts: readonly Operation<Uint8Array>[],
    call: CallOptions,
  ): Promise<readonly Operation<Uint8Array>[]> {
    const chosen = chosenIdOf(id);
    if (chosen === null) return puts;
    const key = indexKey(chosen);
    const index = await this.#keys.entry(key, call);
    // The index can outlive its item, because workers of 0.13.0 do not delete it.
    const indexed =
      index === null ? [] : ["items", "dead"].map((kind) => `${kind}/${keyText(index.valueBytes)}`);
    const isFree = [
      { key, revision: index?.revision ?? 0 },
      ...indexed.map((one) => ({ key: one, exists: false })),
    ];
    return [{ transaction: { if: isFree, do: [...puts, { put: key, value: utf8ToBytes(id) }] } }];
  }

  /** Returns whether `key` exists, or was written between `revision` and the fence. */
  async #wasPut(
    key: string,
    revision: number,
    fence: Fence | null,
    call: CallOptions,
  ): Promise<boolean> {
    if ((await this.#keys.entry(key, call)) !== null) return true;
    if (fence === null) return false;
    return await withinTime(call, this.#keys.ports.timers, async (limit) => {
      try {
        for await (const change of this.#keys.watch(
          {},
          { from: revision + 1, only: "put", ...limit },
        )) {
          if (change.revision >= fence.revision) return false;
          if (change.type === "put" && keyText(change.entry.keyBytes) === key) return true;
        }
      } catch (error) {
        if (!needsReload(error) && !(error instanceof WatchRefusedError)) throw error;
      }
      // The call was aborted, or the history is compacted or not permitted.
      throw fence.failure;
    });
  }

  /**
   * Reads the records of items, and omits the items that another worker has claimed since `sinceRevision`.
   *
   * @param items - entries of the namespace `items/`, in key order.
   */
  async candidates(
    items: readonly Entry<unknown>[],
    sinceRevision: number,
    call: CallOptions,
  ): Promise<Candidate[]> {
    const range = { from: items[0]!.key, to: `${items.at(-1)!.key}\0` };
    const records = await this.#keys.namespace("attempts/").getAll(range, call);
    return items.flatMap(({ key: id, revision }) => {
      const record = records.find(({ key }) => key === id);
      if (record !== undefined && record.revision > sinceRevision) return [];
      const guard = [
        // A requeued dead letter has the same ID, but a new revision.
        { key: `items/${id}`, revision },
        { key: `claims/${id}`, exists: false },
        { key: `attempts/${id}`, revision: record?.revision ?? 0 },
      ];
      return { id, record: parseRecord(record), guard };
    });
  }

  /**
   * Claims the first candidate that is still available, and counts the attempt. Returns null if
   * other workers have claimed them all.
   *
   * @param revision - the revision of a read that precedes this call.
   */
  async claim<Value>(
    {
      candidates,
      revision,
    }: { readonly candidates: readonly Candidate[]; readonly revision: number },
    lease: Lease,
    values: Store<Value>,
    call: CallOptions,
  ): Promise<Claim<Value> | null> {
    const operations = candidates.reduceRight<Operation<Uint8Array>[]>((others, candidate) => {
      const { id, guard } = candidate;
      const claiming = [
        { put: `claims/${id}`, value: NO_VALUE, lease },
        { put: `attempts/${id}`, value: encodeRecord(nextAttempt(candidate)) },
        { get: `claims/${id}` },
        { get: `items/${id}` },
      ];
      return [{ transaction: { if: guard, do: claiming, else: others } }];
    }, []);
    const recover = (_: unknown, options: CallOptions) =>
      this.#findClaim(candidates, lease, options);
    const found = await this.#fenced.writeOnce(
      { revision, operations, resultOf: claimedEntries, recover },
      call,
    );
    if (found === null) return null;
    const candidate = candidates.find(({ id }) => found.item.key === `items/${id}`)!;
    const { id } = candidate;
    const token = found.claim.revision;
    const release = (options: CallOptions) =>
      this.#run(this.held({ id, token }), [{ delete: `claims/${id}` }], options);
    return {
      id,
      record: nextAttempt(candidate),
      entry: ownBytes(values.recode(found.item)),
      token,
      unknownAck: null,
      settlement: new Settlement(lease, this.#keys.ports.timers, release),
    };
  }

  /** Returns the candidate that an attempt with an unknown outcome has claimed, if any. */
  async #findClaim(
    candidates: readonly Candidate[],
    lease: Lease,
    call: CallOptions,
  ): Promise<ClaimedEntries | null> {
    const claims = await Promise.all(
      candidates.map(({ id }) => this.#keys.entry(`claims/${id}`, call)),
    );
    const index = claims.findIndex((claim) => claim?.lease === lease.id);
    if (index < 0) return null;
    const item = await this.#keys.entry(`items/${candidates[index]!.id}`, call);
    return item && { claim: claims[index]!, item };
  }

  /**
   * Returns the transaction conditions that pass while the claim is held. They fail once a retry is
   * scheduled, because that overwrites the claim's key.
   */
  held({ id, token }: Pick<Claim<unknown>, "id" | "token">): readonly Condition<Uint8Array>[] {
    return [{ key: `claims/${id}`, revision: token }];
  }

  /** Deletes an item, and commits `results` in the same revision. Returns false if the claim was lost. */
  async ack(
    claim: Claim<unknown>,
    results: EncodedTransaction | null,
    call: CallOptions,
  ): Promise<boolean> {
    const { id } = claim;
    try {
      const { result, ambiguous } = await this.#keys.transact(
        {
          if: this.held(claim),
          do: [
            { delete: `claims/${id}` },
            { delete: `items/${id}` },
            { delete: `attempts/${id}` },
            ...releasingId(id),
            ...(results === null ? [] : [results.asOperation()]),
          ],
          else: [{ get: `items/${id}` }],
        },
        call,
      );
      if (result.succeeded) return true;
      claim.unknownAck ??= ambiguous;
      // The item may have been deleted by another worker, or by an earlier ack whose response was
      // lost.
      if (claim.unknownAck === null || result.results[0] !== null) return false;
      const wasAcked = await this.#wasAckedBy(claim, call);
      // The item is done either way, but only this worker's ack has committed its results.
      if (wasAcked === null && results !== null) throw claim.unknownAck;
      return wasAcked ?? true;
    } catch (error) {
      if (error instanceof ClientError && error.outcome !== "did not happen")
        claim.unknownAck ??= error;
      throw error;
    }
  }

  /** Makes an item available again after a delay. Returns false if `guard` fails. */
  async scheduleRetry(
    { id, record, guard }: Candidate,
    delaySeconds: number,
    call: CallOptions,
  ): Promise<boolean> {
    const delay =
      delaySeconds === 0 ? { delete: `claims/${id}` } : await this.#delay(id, delaySeconds, call);
    const value = encodeRecord({ ...record, isScheduled: true });
    return await this.#run(guard, [delay, { put: `attempts/${id}`, value }], call);
  }

  /** Releases a claim whose item was not delivered, so that it does not count as an attempt. */
  async undoClaim(claim: Claim<unknown>): Promise<void> {
    const record = { ...claim.record, attempts: claim.record.attempts - 1 };
    await this.scheduleRetry({ id: claim.id, record, guard: this.held(claim) }, 0, {});
  }

  /** Moves an item to the dead letters. Returns false if `guard` fails. */
  async deadLetter({ id, record, guard }: Candidate, call: CallOptions): Promise<boolean> {
    const item = await this.#keys.entry(`items/${id}`, call);
    if (item === null) return false;
    const operations = [
      { put: `dead/${id}`, value: item.valueBytes },
      { put: `dead-attempts/${id}`, value: encodeRecord(record) },
      ...["items", "claims", "attempts"].map((kind) => ({ delete: `${kind}/${id}` })),
    ];
    const spec = { if: guard, do: operations, else: [{ get: `dead/${id}` }] } as const;
    const { result, ambiguous } = await this.#keys.transact(spec, call);
    return result.succeeded || (ambiguous !== null && result.results[0] !== null);
  }

  /** Counts the items by state, at one revision. */
  async counts(call: CallOptions): Promise<QueueCounts> {
    const { entries: claims, revision } = await this.#keys
      .namespace("claims/")
      .list({}, { ...call, keysOnly: true });
    const at = { ...call, revision };
    const records = await this.#keys.namespace("attempts/").getAll({}, at);
    const started = new Set(
      records.filter((one) => parseRecord(one).isScheduled !== true).map(({ key }) => key),
    );
    const inProgress = claims.filter(({ key }) => started.has(key)).length;
    return {
      waiting: Math.max(0, (await this.#keys.count({ prefix: "items/" }, at)) - claims.length),
      inProgress,
      delayed: claims.length - inProgress,
      dead: await this.#keys.count({ prefix: "dead/" }, at),
    };
  }

  /** Finds a dead letter by its whole ID, or by the ID that its producer chose. */
  async findDeadLetter(
    name: string,
    call: CallOptions,
  ): Promise<{ id: string; dead: Entry<Uint8Array> } | null> {
    let id = name;
    let dead = await this.#keys.entry(`dead/${id}`, call);
    if (dead === null) {
      const index = await unlessDenied(this.#keys.entry(indexKey(name), call));
      if (index === null) return null;
      id = keyText(index.valueBytes) ?? "";
      dead = await this.#keys.entry(`dead/${id}`, call);
    }
    return dead && { id, dead };
  }

  /**
   * Deletes a dead letter. If `requeue` is true, the item is put back into the queue. Returns false
   * if there is no dead letter with this ID.
   */
  async removeDeadLetter(name: string, requeue: boolean, call: CallOptions): Promise<boolean> {
    const found = await this.findDeadLetter(name, call);
    if (found === null) return false;
    const { id, dead } = found;
    const operations = [
      { delete: `dead/${id}` },
      { delete: `dead-attempts/${id}` },
      ...(requeue ? [{ put: `items/${id}`, value: dead.valueBytes }] : releasingId(id)),
    ];
    return await this.#run([{ key: `dead/${id}`, revision: dead.revision }], operations, call);
  }

  async #delay(id: string, seconds: number, call: CallOptions): Promise<Operation<Uint8Array>> {
    const lease = await this.#keys.expiringLease(seconds, call);
    return { put: `claims/${id}`, value: NO_VALUE, lease };
  }

  /**
   * Returns whether the operations were applied. They all invalidate their own conditions, so a
   * failed condition after a lost response counts as success.
   */
  async #run(
    conditions: readonly Condition<Uint8Array>[],
    operations: readonly Operation<Uint8Array>[],
    call: CallOptions,
  ): Promise<boolean> {
    const { result, ambiguous } = await this.#keys.transact(
      { if: conditions, do: operations },
      call,
    );
    return result.succeeded || ambiguous !== null;
  }

  /**
   * Returns whether the item and this claim were deleted in the same revision, which means that
   * this worker's ack was applied. Returns null if that history has been compacted.
   */
  #wasAckedBy({ id, token }: Claim<unknown>, call: CallOptions): Promise<boolean | null> {
    const { timeoutMs = DEFAULT_CALL_TIMEOUT_MS } = call;
    return withinTime({ ...call, timeoutMs }, this.#keys.ports.timers, async (limit) => {
      const deletedAt = async (key: string): Promise<number> => {
        const deletions = this.#keys.watch(key, { from: token, only: "delete", ...limit });
        for await (const { revision } of deletions) return revision;
        limit.signal?.throwIfAborted();
        throw clientClosed();
      };
      try {
        return (await deletedAt(`claims/${id}`)) === (await deletedAt(`items/${id}`));
      } catch (error) {
        if (error instanceof CompactedError) return null;
        throw error;
      }
    });
  }
}

/** A worker's claim on an item. */
export interface Claim<Value> {
  readonly id: string;
  readonly record: AttemptRecord;
  readonly entry: Entry<Value>;
  /** The revision of the claim's key. */
  readonly token: number;
  /** The error of an ack that was sent, and whose outcome is unknown. */
  unknownAck: ClientError | null;
  readonly settlement: Settlement;
}
