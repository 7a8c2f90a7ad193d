/**
 * Finds the revocations and handovers that follow a restored state, which a restore must not undo.
 * docs/spec/backup.md, "Corrections".
 */

import { hash } from "node:crypto";
import type { HistoryObserver } from "@kvorum/archive";
import { bytesToLatin1, EMPTY_BYTES } from "@kvorum/base";
import { RECORD_ROLES, recordsOf } from "@kvorum/feature-kit";
import { fromBytes } from "@kvorum/key-formats/bytes";
import { CONSUL_PREFIX, splitHeader } from "@kvorum/key-formats/consul";
import { mvccpb } from "@kvorum/proto";
import {
  type ApplyOutcome,
  AuthField,
  compareText,
  RequestField,
  readKeyspaceImage,
  type Store,
  USER_ROOT,
} from "@kvorum/store";
import { CONSUL_LOCKS, type Correction } from "./correction.ts";
import { queueOf, type Waiter, WaiterQueue } from "./waiter-queue.ts";

/** The restored version of a leased key, or of a v2 key with a TTL. */
interface Holder {
  /** The create revision, or the created index. */
  readonly created: number;
  readonly valueHash: string;
}

/** More than the header line of a Consul key. */
const CONSUL_HEADER_BYTES = 256;

/** An address that is a whole value, a JSON string or the authority of a URL. */
const HOST_PORT = /(^|["/])[\w.-]+:\d{2,5}($|["/?])/;

const hashOf = (value: Uint8Array | string): string => hash("sha256", value, "base64");

const sessionOf = (key: string, value: Uint8Array): string =>
  key.startsWith(CONSUL_PREFIX)
    ? splitHeader(key, fromBytes(value.subarray(0, CONSUL_HEADER_BYTES))).session
    : "";

const revokedKeysOf = ({ auth }: Store): string[] =>
  recordsOf(auth.role(RECORD_ROLES.revocations)?.keyPermission);

export class Evidence implements HistoryObserver {
  readonly #corrections: Correction[] = [];
  readonly #revoked: Set<string>;
  // A key leaves these three maps when it is corrected.
  readonly #leased = new Map<string, Holder & { readonly lease: bigint }>();
  readonly #expiring = new Map<string, Holder>();
  /** The session of each locked Consul key. */
  readonly #sessions = new Map<string, string>();
  readonly #queues = new Map<string, WaiterQueue>();
  /** The last observed revision. */
  #revision: number;

  /** @param store - the restored state. */
  constructor(store: Store) {
    this.#revision = store.revision;
    this.#revoked = new Set(revokedKeysOf(store));
    const waiters = new Map<string, Waiter[]>();
    const locks = new Set<string>();
    visitKeys(store, store.revision, (key, { lease, createRevision, value }) => {
      if (key.startsWith(CONSUL_LOCKS)) locks.add(key);
      const session = sessionOf(key, value);
      if (session !== "") this.#sessions.set(key, session);
      if (lease === 0n || session !== "") return;
      this.#leased.set(key, { lease, created: createRevision, valueHash: hashOf(value) });
      const prefix = queueOf(key, lease);
      if (prefix === null) return;
      const isPermit = value.length === 6 && bytesToLatin1(value) === "permit";
      waiters.getOrInsert(prefix, []).push({ key, createRevision, isPermit });
    });
    for (const [prefix, list] of waiters) this.#queues.set(prefix, new WaiterQueue(list));
    for (const [key, session] of this.#sessions)
      if (!locks.has(`${CONSUL_LOCKS}${session}/${key}`)) this.#sessions.delete(key);
    for (const node of readKeyspaceImage(store.backend).nodes) {
      if (node.expiration === null || node.isDirectory || !node.path.startsWith(`${USER_ROOT}/`))
        continue;
      this.#expiring.set(node.path, { created: node.createdIndex, valueHash: hashOf(node.value) });
    }
  }

  /** Sorted, so that hosts which find the same corrections agree. Revocations come first. */
  get corrections(): Correction[] {
    return this.#corrections.toSorted(
      (a, b) => compareText(b.kind, a.kind) || compareText(a.key, b.key),
    );
  }

  applied(store: Store, { requestField, keyspace: event }: ApplyOutcome): void {
    if (requestField === AuthField.ROLE_GRANT_PERMISSION) this.#checkRevocations(store);
    if (event !== null && !(event instanceof Error) && event.previous === null)
      this.#checkV2Key(store, event.node.path);
    this.#readChanges(store, requestField === RequestField.PUT);
  }

  skippedTo(store: Store, isSameLog: boolean): void {
    this.#checkRevocations(store);
    for (const path of this.#expiring.keys()) this.#checkV2Key(store, path);
    // A snapshot also has the changes since its last compaction.
    this.#revision = isSameLog ? Math.max(this.#revision, store.compactRevision) : store.revision;
    if (!this.#hasHolders) return;
    const waiters = new Map<string, Omit<Waiter, "isPermit">[]>();
    visitKeys(store, this.#revision, (key, entry) => {
      this.#checkKey(key, entry);
      const prefix = entry.lease === 0n ? null : queueOf(key, entry.lease);
      if (prefix !== null && this.#queues.has(prefix))
        waiters.getOrInsert(prefix, []).push({ key, createRevision: entry.createRevision });
    });
    for (const [prefix, queue] of this.#queues) queue.reset(waiters.get(prefix) ?? []);
    this.#omitSuperseded(this.#queues.values());
    this.#readChanges(store);
  }

  get #hasHolders(): boolean {
    return this.#leased.size + this.#sessions.size > 0;
  }

  #readChanges({ history, revision }: Store, isPlainPut = false): void {
    const fromRevision = this.#revision + 1;
    this.#revision = revision;
    if (fromRevision > revision || !this.#hasHolders) return;
    const changed = new Set<WaiterQueue>();
    let current = fromRevision;
    history.scanEvents({ fromRevision, beforeRevision: revision + 1 }, (event) => {
      if (event.revision !== current) {
        this.#omitSuperseded(changed);
        changed.clear();
        current = event.revision;
      }
      const { key } = event;
      const queue = this.#queues.get(key.slice(0, key.lastIndexOf("/") + 1));
      if (queue !== undefined) changed.add(queue);
      if (event.isTombstone) queue?.delete(key);
      else if (queue !== undefined || this.#leased.has(key) || this.#sessions.has(key)) {
        const entry = mvccpb.decodeKeyValue(event.record);
        this.#checkKey(key, entry);
        if (entry.lease === 0n || queueOf(key, entry.lease) === null) return true;
        // Registrations can be named like waiters, but locks and elections enqueue in a transaction.
        if (!isPlainPut || !HOST_PORT.test(bytesToLatin1(entry.value)))
          queue?.put(key, entry.createRevision);
      }
      return true;
    });
    this.#omitSuperseded(changed);
  }

  #checkKey(key: string, { lease, createRevision, value }: mvccpb.KeyValue): void {
    const holder = this.#leased.get(key);
    if (
      holder !== undefined &&
      createRevision !== holder.created &&
      lease !== 0n &&
      lease !== holder.lease &&
      hashOf(value) !== holder.valueHash
    )
      this.#omit(key);
    const session = this.#sessions.get(key);
    if (session === undefined || ["", session].includes(sessionOf(key, value))) return;
    this.#sessions.delete(key);
    this.#corrections.push({ kind: "released", key });
  }

  #checkV2Key({ keyspace }: Store, path: string): void {
    const holder = this.#expiring.get(path);
    if (holder === undefined) return;
    const key = path.slice(USER_ROOT.length);
    const node = keyspace.userNode(key);
    if (node === null || node.isDirectory || node.expiration === null) return;
    if (node.createdIndex === holder.created || hashOf(node.value) === holder.valueHash) return;
    this.#expiring.delete(path);
    this.#corrections.push({ kind: "omitted-v2", key });
  }

  #checkRevocations(store: Store): void {
    for (const key of revokedKeysOf(store)) {
      if (!this.#revoked.has(key)) this.#corrections.push({ kind: "revoked", key });
      this.#revoked.add(key);
    }
  }

  #omitSuperseded(queues: Iterable<WaiterQueue>): void {
    for (const queue of queues) for (const key of queue.takeSuperseded()) this.#omit(key);
  }

  #omit(key: string): void {
    if (this.#leased.delete(key)) this.#corrections.push({ kind: "omitted", key });
  }
}

function visitKeys(
  { keys }: Store,
  revision: number,
  visit: (key: string, entry: mvccpb.KeyValue) => void,
): void {
  for (let start: Uint8Array | null = EMPTY_BYTES; start !== null;) {
    start = keys.visitEntries({ start, end: null }, revision, (entry) => {
      visit(bytesToLatin1(entry.key), entry);
      return true;
    });
  }
}
