/**
 * Evaluates Consul's KV operations against a snapshot, and turns their effect into one etcd
 * transaction. The transaction is conditional on everything that the evaluation has read.
 */

import { assertFeature, bytesToLatin1, equalBytes } from "@kvorum/base";
import {
  contains,
  type Interval,
  keyAfter,
  ofKey,
  ofPrefix,
  Problem,
  toRequest,
} from "@kvorum/feature-kit";
import { type Init, etcdserverpb as pb } from "@kvorum/proto";
import { transactionTooLarge } from "../errors.ts";
import { KV_ENTRY_OVERHEAD_BYTES, MAX_KV_LIST_BYTES } from "../limits.ts";
import { lockDelayKey, lockKey, sessionKey } from "../sessions/keys.ts";
import { decodeSession, encodeLock } from "../sessions/session.ts";
import type { KvAccess } from "./access.ts";
import {
  decodeEntry,
  encodeContent,
  HEADER_MARKER,
  type KvContent,
  type KvEntry,
  nameOf,
} from "./entry.ts";
import { isUnchanged, type Snapshot } from "./snapshot.ts";

export const READ_VERBS = [
  "get",
  "get-or-empty",
  "get-tree",
  "check-session",
  "check-index",
  "check-not-exists",
] as const;
export const WRITE_VERBS = [
  "set",
  "cas",
  "lock",
  "unlock",
  "delete",
  "delete-cas",
  "delete-tree",
] as const;

export interface KvOperation {
  readonly verb: (typeof READ_VERBS)[number] | (typeof WRITE_VERBS)[number];
  /** The etcd key, or the prefix of a tree. */
  readonly key: Buffer;
  readonly value: Buffer;
  readonly flags: bigint;
  readonly index: number;
  readonly session: string;
}

export interface KvFailure {
  readonly operation: number;
  readonly message: string;
  /** The request is wrong, as opposed to a condition that does not hold. */
  readonly isInvalid: boolean;
}

type Failure = Omit<KvFailure, "operation">;
type Compare = Init<pb.Compare>;

/** The index of a change that is not committed yet. */
export const PENDING = -1;
const NO_VALUE = Buffer.alloc(0);

const idOf = (key: Uint8Array): string => bytesToLatin1(key);
const keyOf = (id: string): Buffer => Buffer.from(id, "latin1");
const failed = (message: string): Failure => ({ message, isInvalid: false });

function withoutValue(entry: KvEntry): KvEntry {
  const { key, createIndex, modifyIndex, flags, lockIndex, session } = entry;
  return { key, createIndex, modifyIndex, value: NO_VALUE, flags, lockIndex, session };
}

export class KvPlan {
  readonly results: KvEntry[] = [];
  readonly failures: KvFailure[] = [];
  readonly compare: Compare[] = [];
  readonly writes: Init<pb.RequestOp>[] = [];
  readonly #snapshot: Snapshot;
  readonly #access: KvAccess;
  readonly #guards = new Map<string, Compare>();
  /** Null is a deletion. */
  readonly #changes = new Map<string, KvEntry | null>();
  readonly #lockChanges = new Map<string, Buffer | null>();
  #deletedTrees: Interval[] = [];
  #readBytes = 0;
  #maxReadBytes = MAX_KV_LIST_BYTES;

  constructor(snapshot: Snapshot, access: KvAccess) {
    this.#snapshot = snapshot;
    this.#access = access;
  }

  /** Runs with `runSliced`. As in Consul, a failed operation does not stop the evaluation. */
  *evaluate(operations: readonly KvOperation[]): Generator<void, void, void> {
    // An operation on one key cannot be split, and the size of a value bounds it.
    if (operations.length === 1 && operations[0]!.verb !== "get-tree")
      this.#maxReadBytes = Infinity;
    // Consul checks the lock delays first, and reports nothing else if one applies.
    for (const [at, { verb, key }] of operations.entries()) {
      if (verb !== "lock" || this.#read(lockDelayKey(key)) === null) continue;
      const message = `failed to lock key ${JSON.stringify(nameOf(key))} due to lock delay`;
      this.failures.push({ operation: at, ...failed(message) });
    }
    if (this.failures.length > 0) return;
    for (const [at, operation] of operations.entries()) {
      const outcome =
        operation.verb === "get-tree"
          ? yield* this.#getTree(operation.key)
          : this.#apply(operation);
      if (outcome === null) continue;
      if ("message" in outcome) this.failures.push({ operation: at, ...outcome });
      else this.results.push(operation.verb.startsWith("get") ? outcome : withoutValue(outcome));
    }
    if (this.failures.length > 0) return;
    if (operations.length === 1 && operations[0]!.verb === "set")
      this.#relaxGuard(operations[0]!.key);
    yield* this.#planWrites();
    for (const guard of this.#guards.values()) this.compare.push(guard);
  }

  #apply(operation: KvOperation): KvEntry | Failure | null {
    const { verb, key, value, flags, index, session } = operation;
    const name = (): string => JSON.stringify(nameOf(key));
    if (verb === "delete-tree") return this.#deleteTree(ofPrefix(key));
    if (verb === "delete") return this.#delete(key);
    const entry = this.#get(key);
    // As in Consul, a plain write keeps the lock and resets the lock index.
    const plain = { value, flags, lockIndex: 0, session: entry?.session ?? "" };
    switch (verb) {
      case "set":
        return this.#put(key, entry, plain);
      case "cas":
        return (entry?.modifyIndex ?? 0) === index
          ? this.#put(key, entry, plain)
          : failed(`failed to set key ${name()}, index is stale`);
      case "delete-cas":
        if (entry === null) return null;
        return entry.modifyIndex === index
          ? this.#delete(key)
          : failed(`failed to delete key ${name()}, index is stale`);
      case "lock":
        return this.#lock(operation, entry);
      case "unlock":
        if (session === "") return { message: "missing session", isInvalid: true };
        if (entry?.session !== session)
          return failed(
            `failed to unlock key ${name()}, lock isn't held, or is held by another session`,
          );
        this.#setLock(session, key, null);
        return this.#put(key, entry, { ...plain, lockIndex: entry.lockIndex, session: "" });
      case "check-session":
        if (entry === null) return failed(`failed to check session, key ${name()} doesn't exist`);
        if (entry.session === session) return entry;
        return failed(
          `failed session check for key ${name()}, current session "${entry.session}" != ${JSON.stringify(session)}`,
        );
      case "check-index":
        if (entry === null) return failed(`failed to check index, key ${name()} doesn't exist`);
        if (entry.modifyIndex === index) return entry;
        return failed(
          `failed index check for key ${name()}, current modify index ${entry.modifyIndex === PENDING ? this.#snapshot.revision + 1 : entry.modifyIndex} != ${index}`,
        );
      case "check-not-exists":
        return entry === null ? null : failed(`key ${name()} exists`);
      case "get-or-empty":
        return entry ?? { ...plain, key, value: NO_VALUE, createIndex: 0, modifyIndex: 0 };
      default:
        return entry ?? failed(`key ${name()} doesn't exist`);
    }
  }

  #lock({ key, value, flags, session: id }: KvOperation, entry: KvEntry | null): KvEntry | Failure {
    const name = JSON.stringify(nameOf(key));
    if (id === "") return { message: "missing session", isInvalid: true };
    const stored = this.#read(sessionKey(id));
    const session = stored && decodeSession(stored.value);
    if (session === null)
      return { message: `invalid session ${JSON.stringify(id)}`, isInvalid: true };
    if (!this.#access.owns(session)) throw new Problem("PermissionDenied");
    const holder = entry?.session ?? "";
    if (holder !== id && this.#isLocked(holder, key))
      return failed(`failed to lock key ${name}, lock is already held`);
    if (!this.#isLocked(id, key)) this.#setLock(id, key, encodeLock(session));
    const lockIndex = (entry?.lockIndex ?? 0) + (holder === id ? 0 : 1);
    return this.#put(key, entry, { value, flags, lockIndex, session: id });
  }

  /**
   * A session ID in a value means nothing without the lock key that members write. The value may
   * have been copied or restored, and nothing would ever release such a lock.
   */
  #isLocked(session: string, key: Buffer): boolean {
    if (session === "") return false;
    const changed = this.#lockChanges.get(idOf(lockKey(session, key)));
    return (changed === undefined ? this.#read(lockKey(session, key)) : changed) !== null;
  }

  #setLock(session: string, key: Buffer, value: Buffer | null): void {
    this.#lockChanges.set(idOf(lockKey(session, key)), value);
  }

  #read(key: Uint8Array, id = idOf(key)) {
    const stored = this.#snapshot.read(key);
    if (!this.#guards.has(id)) this.#count(key.length + (stored?.value.length ?? 0));
    this.#guards.set(id, isUnchanged(key, stored));
    return stored;
  }

  #count(bytes: number): void {
    this.#readBytes += KV_ENTRY_OVERHEAD_BYTES + bytes;
    if (this.#readBytes > this.#maxReadBytes) throw transactionTooLarge();
  }

  #get(key: Buffer): KvEntry | null {
    const id = idOf(key);
    const changed = this.#changes.get(id);
    if (changed !== undefined) return changed;
    if (this.#deletedTrees.some((tree) => contains(tree, key))) return null;
    const stored = this.#read(key, id);
    return stored && decodeEntry(stored);
  }

  *#getTree(prefix: Buffer): Generator<void, null, void> {
    const tree = ofPrefix(prefix);
    const ids = new Set([...this.#changes.keys()].filter((id) => contains(tree, keyOf(id))));
    for (const key of this.#snapshot.keys(tree)) {
      if (key !== null) this.#count(key.length);
      if (key !== null) ids.add(idOf(key));
      yield;
    }
    this.#guardRange(tree);
    for (const id of [...ids].sort()) {
      const entry = this.#access.permits("read", ofKey(keyOf(id))) ? this.#get(keyOf(id)) : null;
      if (entry !== null) this.#count(entry.value.length);
      if (entry !== null) this.results.push(entry);
      yield;
    }
    return null;
  }

  /** Fails the transaction if a key in `interval` has been created or modified. */
  #guardRange(interval: Interval): void {
    this.compare.push({
      ...toRequest(interval),
      target: pb.CompareTarget.MOD,
      result: pb.CompareResult.LESS,
      modRevision: BigInt(this.#snapshot.revision + 1),
    });
  }

  /** As in Consul, a write that changes nothing does not advance the index or wake watchers. */
  #put(key: Buffer, current: KvEntry | null, content: KvContent): KvEntry {
    if (current !== null && equalBytes(encodeContent(current), encodeContent(content)))
      return current;
    if (current?.session || content.session)
      this.#assertHandover(key, current?.session ?? "", content.session);
    const createIndex = this.#snapshot.read(key)?.createRevision ?? PENDING;
    const { value, flags, lockIndex, session } = content;
    const entry = { key, createIndex, modifyIndex: PENDING, value, flags, lockIndex, session };
    this.#changes.set(idOf(key), entry);
    return entry;
  }

  /** A key has at most one holder, and the reaper can find each lock. An empty ID means no holder. */
  #assertHandover(key: Buffer, from: string, to: string): void {
    const target = idOf(sessionKey(to));
    if (idOf(sessionKey(from)) === target) return;
    assertFeature(
      !this.#isLocked(from, key),
      "a key would be taken from the session that holds it",
    );
    if (to === "") return;
    assertFeature(this.#isLocked(to, key), "a lock would not be released with its session");
    assertFeature(
      this.#guards.has(target),
      "a lock would not depend on the existence of its session",
    );
  }

  /** If a concurrent `acquire` adds a lock key, that key stays until its session is invalidated. */
  #delete(key: Buffer): null {
    const stored = this.#snapshot.read(key);
    const entry = this.#changes.get(idOf(key)) ?? (stored && decodeEntry(stored));
    if (entry?.session) {
      this.#read(key);
      this.#setLock(entry.session, key, null);
    }
    this.#changes.set(idOf(key), null);
    return null;
  }

  #deleteTree(tree: Interval): null {
    for (const id of this.#changes.keys()) if (contains(tree, keyOf(id))) this.#changes.delete(id);
    if (this.#deletedTrees.some((one) => contains(one, tree.start))) return null;
    this.#deletedTrees = [...this.#deletedTrees.filter((one) => !contains(tree, one.start)), tree];
    return null;
  }

  /**
   * A plain write only requires that the key still has no lock, so that concurrent writers of one
   * key do not make each other retry.
   */
  #relaxGuard(key: Buffer): void {
    const stored = this.#snapshot.read(key);
    if (stored === null || Buffer.compare(stored.value, HEADER_MARKER) >= 0) return;
    this.#guards.set(idOf(key), {
      key,
      target: pb.CompareTarget.VALUE,
      result: pb.CompareResult.LESS,
      value: HEADER_MARKER,
    });
  }

  *#planWrites(): Generator<void, void, void> {
    for (const tree of this.#deletedTrees) yield* this.#planTreeDeletion(tree);
    const write = (id: string, value: Uint8Array | null): void => {
      const key = keyOf(id);
      this.writes.push(
        value === null ? { requestDeleteRange: { key } } : { requestPut: { key, value } },
      );
    };
    for (const [id, entry] of this.#changes) write(id, entry && encodeContent(entry));
    for (const [id, value] of this.#lockChanges) write(id, value);
  }

  /** etcd rejects a put inside a range that the same transaction deletes, so the range is split. */
  *#planTreeDeletion(tree: Interval): Generator<void, void, void> {
    const puts = [...this.#changes]
      .flatMap(([id, entry]) => (entry !== null && contains(tree, entry.key) ? [id] : []))
      .sort()
      .map(keyOf);
    if (puts.length > 0) this.#guardRange(tree);
    let start = tree.start;
    for (const put of [...puts, null]) {
      const gap = { start, end: put ?? tree.end };
      const isNeeded =
        puts.length === 0 ||
        (Buffer.compare(gap.start, gap.end!) < 0 && (yield* this.#snapshot.firstKey(gap)) !== null);
      if (isNeeded) this.writes.push({ requestDeleteRange: toRequest(gap) });
      if (put !== null) start = keyAfter(put);
    }
  }
}
