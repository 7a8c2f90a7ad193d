/**
 * Cluster membership: current members, permanently removed members, the cluster version and any
 * downgrade in progress. This state is replicated, changes only through `apply`, and is stored in
 * buckets `members`, `members_removed` and `cluster`.
 *
 * `checkConfChange` returns the same result on every member, because it depends only on this state
 * and the change. A non-persistent change is a replay of an entry that the stored state may already
 * include. Such a change must not undo the effects of later entries.
 *
 * This module does not handle raft's configuration or peer connectivity. The strict reconfiguration
 * checks that run before a proposal are in reconfiguration.ts. docs/spec/apply.md 3.1, 4.1, 7;
 * docs/spec/disk-format.md 6.
 */

import {
  AssertionError,
  assert,
  bytesToUtf8,
  CorruptionError,
  EMPTY_BYTES,
  jsonString,
  utf8ToBytes,
} from "@kvorum/base";
import { RequestError, raftpb } from "@kvorum/proto";
import type { Backend, BucketName } from "../backend-port.ts";
import type { MembershipCommands } from "../interfaces.ts";
import { JsonError, parseJson } from "../json-text.ts";
import { hasRestoreMark, readRestoreId, writeRestoreId } from "../mvcc/restore-mark.ts";
import { clusterVersionOf } from "./cluster-version-text.ts";
import {
  type ConfChangeContext,
  decodeConfChangeContext,
  decodeMember,
  encodeMember,
  type Member,
  memberIdText,
  objectOf,
  parseMemberId,
} from "./member-json.ts";
import type { MembershipState } from "./snapshot-tree.ts";

/** Maximum number of learners in a cluster, unless overridden by the flag. */
export const DEFAULT_MAX_LEARNERS = 1;

const VERSION_KEY = utf8ToBytes("clusterVersion");
/** Key in bucket `meta` that stores the last cluster version that this member has adopted. */
const STORAGE_VERSION_KEY = utf8ToBytes("storageVersion");
const DOWNGRADE_KEY = utf8ToBytes("downgrade");
const REMOVED = utf8ToBytes("removed");

const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode, ConfChangeUpdateNode } =
  raftpb.ConfChangeType;

/** The backend operations needed to store membership. */
export type MembershipRows = Pick<Backend, "get" | "put" | "delete" | "scan">;

export interface MembersOptions {
  readonly backend: MembershipRows;
  readonly maxLearners?: number;
}

export class Members implements MembershipCommands {
  #backend: MembershipRows;
  readonly #maxLearners: number;
  readonly #members = new Map<bigint, Member>();
  readonly #removed = new Set<bigint>();
  /** Cached list of members sorted by id. Reset to null on each change. */
  #sorted: readonly Member[] | null = null;
  #clusterVersion: string | null = null;
  #rejectedVersion: string | null = null;
  /** Target version of the downgrade in progress. */
  #downgradeTarget: string | null = null;
  #restoreId: string | null = null;

  /** @throws CorruptionError if a stored record cannot be decoded. */
  constructor(options: MembersOptions) {
    this.#backend = options.backend;
    this.#maxLearners = options.maxLearners ?? DEFAULT_MAX_LEARNERS;
    this.#restore();
  }

  /** All members, sorted by id. The list is immutable: each change creates a new one. */
  get list(): readonly Member[] {
    this.#sorted ??= [...this.#members.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    return this.#sorted;
  }

  get(id: bigint): Member | undefined {
    return this.#members.get(id);
  }

  /** Whether the id was removed. Removed ids are never reused. */
  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  /** The ids of removed members, in ascending order. */
  get removedIds(): readonly bigint[] {
    return [...this.#removed].sort((a, b) => (a < b ? -1 : 1));
  }

  get clusterVersion(): string | null {
    return this.#clusterVersion;
  }

  /** The stored cluster version if it was invalid and therefore ignored. Normally null. */
  get rejectedVersion(): string | null {
    return this.#rejectedVersion;
  }

  /** The target of the downgrade in progress as a full semver string, or null. */
  get downgradeTarget(): string | null {
    return this.#downgradeTarget;
  }

  /** See restore-mark.ts. Null if it is unknown, or if the cluster was not restored. */
  get restoreId(): string | null {
    return this.#restoreId;
  }

  /** Reloads the membership from `backend`, for example after a snapshot is installed. */
  reload(backend: MembershipRows): void {
    this.#backend = backend;
    this.#members.clear();
    this.#removed.clear();
    this.#sorted = null;
    this.#clusterVersion = null;
    this.#downgradeTarget = null;
    this.#restore();
  }

  /**
   * Replaces the entire membership, including stored records. Used when importing a data directory
   * whose authoritative membership is stored elsewhere, and when restoring a cluster from a
   * snapshot.
   */
  replace(state: MembershipState): void {
    if (state.restoreId !== undefined) this.#setRestoreId(state.restoreId);
    for (const member of this.list) this.#delete("members", member.id);
    for (const id of this.removedIds) this.#delete("members_removed", id);
    this.#members.clear();
    this.#removed.clear();
    for (const member of state.members) this.#set(member);
    for (const id of state.removedIds) {
      this.#removed.add(id);
      this.#backend.put("members_removed", idKey(id), REMOVED);
    }
    this.#sorted = null;
    if (state.clusterVersion !== null) this.setClusterVersion(state.clusterVersion);
    else {
      // etcd 3.4 leaves a stale cluster version in a restored database. Delete it, because it was
      // decided by a different set of members.
      this.#clusterVersion = null;
      this.#backend.delete("cluster", VERSION_KEY);
    }
  }

  /** @throws CorruptionError if the change's context is malformed. */
  checkConfChange(change: raftpb.ConfChange): RequestError | null {
    const id = change.nodeId;
    if (this.#removed.has(id)) return new RequestError("MemberNotFound");
    const known = this.#members.get(id);
    switch (change.type) {
      case ConfChangeAddNode:
      case ConfChangeAddLearnerNode: {
        const { member, isPromote } = contextOf(change);
        if (isPromote) {
          if (known === undefined) return new RequestError("MemberNotFound");
          return known.isLearner ? null : new RequestError("MemberNotLearner");
        }
        if (known !== undefined) return new RequestError("MemberExist");
        if (this.#hasPeerUrl(member.peerUrls, id)) return new RequestError("PeerURLExist");
        const isLearner = change.type === ConfChangeAddLearnerNode && member.isLearner;
        if (isLearner && this.#learnersCount() + 1 > this.#maxLearners) {
          return new RequestError("TooManyLearners");
        }
        return null;
      }
      case ConfChangeRemoveNode:
        return known === undefined ? new RequestError("MemberNotFound") : null;
      case ConfChangeUpdateNode: {
        if (known === undefined) return new RequestError("MemberNotFound");
        const { member } = contextOf(change);
        return this.#hasPeerUrl(member.peerUrls, id) ? new RequestError("PeerURLExist") : null;
      }
      default:
        throw corrupt(`configuration change of type ${change.type}`);
    }
  }

  applyConfChange(change: raftpb.ConfChange): void {
    const id = change.nodeId;
    const known = this.#members.get(id);
    switch (change.type) {
      case ConfChangeAddNode:
      case ConfChangeAddLearnerNode: {
        const { member, isPromote } = contextOf(change);
        assert(!this.#removed.has(id), `member ${memberIdText(id)} was removed and is added again`);
        if (isPromote) {
          assert(known !== undefined, `cannot promote member ${memberIdText(id)}: not found`);
          this.#set({ ...known, isLearner: false });
        } else {
          assert(known === undefined, `member ${memberIdText(id)} is there already`);
          this.#set(member);
        }
        break;
      }
      case ConfChangeRemoveNode:
        this.#members.delete(id);
        this.#sorted = null;
        this.#removed.add(id);
        this.#delete("members", id);
        this.#backend.put("members_removed", idKey(id), REMOVED);
        break;
      case ConfChangeUpdateNode:
        assert(known !== undefined, `cannot update member ${memberIdText(id)}: not found`);
        this.#set({ ...known, peerUrls: contextOf(change).member.peerUrls });
        break;
      default:
        throw corrupt(`configuration change of type ${change.type}`);
    }
  }

  /** A request ID contains the time, so it differs between restores. */
  identifyRestore(requestId: bigint): void {
    if (this.#restoreId !== null || !hasRestoreMark(this.#backend)) return;
    if (this.list.some(({ clientUrls }) => clientUrls.length > 0)) return;
    this.#setRestoreId(requestId.toString(16));
  }

  setAttributes(attributes: { id: bigint; name: string; clientUrls: readonly string[] }): void {
    const { id, name, clientUrls } = attributes;
    const known = this.#members.get(id);
    if (known !== undefined) this.#set({ ...known, name, clientUrls });
    else assert(this.#removed.has(id), `attributes of unknown member ${memberIdText(id)}`);
  }

  setClusterVersion(version: string): void {
    this.#clusterVersion = version;
    this.#backend.put("cluster", VERSION_KEY, utf8ToBytes(version));
  }

  setDowngrade(downgrade: { isEnabled: boolean; targetVersion: string }): void {
    const target = downgrade.isEnabled ? downgrade.targetVersion : null;
    this.#downgradeTarget = target;
    const text = `{"target-version":${jsonString(target ?? "")},"enabled":${target !== null}}`;
    this.#backend.put("cluster", DOWNGRADE_KEY, utf8ToBytes(text));
  }

  // ------------------------------------------------------------------------------------------

  #set(member: Member): void {
    this.#members.set(member.id, member);
    this.#sorted = null;
    this.#backend.put("members", idKey(member.id), encodeMember(member));
  }

  #setRestoreId(id: string): void {
    this.#restoreId = id;
    writeRestoreId(this.#backend, id);
  }

  #delete(bucket: BucketName, id: bigint): void {
    this.#backend.delete(bucket, idKey(id));
  }

  /** Whether any of the URLs belongs to a member other than `id`. URLs are compared as strings. */
  #hasPeerUrl(urls: readonly string[], id: bigint): boolean {
    for (const member of this.#members.values()) {
      if (member.id !== id && member.peerUrls.some((url) => urls.includes(url))) return true;
    }
    return false;
  }

  #learnersCount(): number {
    let count = 0;
    for (const member of this.#members.values()) if (member.isLearner) count++;
    return count;
  }

  #restore(): void {
    this.#restoreId = readRestoreId(this.#backend);
    const everything = { start: EMPTY_BYTES, end: null };
    this.#backend.scan("members", everything, (key, value) => {
      const id = idOfKey("members", key);
      const member = decodeStored(`member ${bytesToUtf8(key)}`, () => decodeMember(value));
      if (member.id !== id) throw corrupt(`member ${member.id} under the key ${bytesToUtf8(key)}`);
      this.#members.set(id, member);
      return true;
    });
    this.#backend.scan("members_removed", everything, (key) => {
      this.#removed.add(idOfKey("members_removed", key));
      return true;
    });
    const version = this.#backend.get("cluster", VERSION_KEY);
    this.#restoreVersion(version === undefined ? null : bytesToUtf8(version));
    const downgrade = this.#backend.get("cluster", DOWNGRADE_KEY);
    if (downgrade !== undefined) {
      const text = bytesToUtf8(downgrade);
      this.#downgradeTarget = decodeStored("downgrade", () => {
        const object = objectOf(parseJson(text), "downgrade");
        const target = object["target-version"];
        return object["enabled"] === true && typeof target === "string" ? target : null;
      });
    }
  }

  #restoreVersion(stored: string | null): void {
    const isReadable = stored === null || clusterVersionOf(stored) !== null;
    this.#rejectedVersion = isReadable ? null : stored;
    this.#clusterVersion = stored;
    if (isReadable) return;
    const followed = bytesToUtf8(this.#backend.get("meta", STORAGE_VERSION_KEY) ?? EMPTY_BYTES);
    this.#clusterVersion = clusterVersionOf(followed) === null ? null : followed;
  }
}

function idKey(id: bigint): Uint8Array {
  return utf8ToBytes(memberIdText(id));
}

function idOfKey(bucket: BucketName, key: Uint8Array): bigint {
  const id = parseMemberId(bytesToUtf8(key));
  if (id === undefined) throw corrupt(`key ${bytesToUtf8(key)} in bucket ${bucket}`);
  return id;
}

function contextOf(change: raftpb.ConfChange): ConfChangeContext {
  const context = decodeStored("context of a configuration change", () =>
    decodeConfChangeContext(change.context ?? EMPTY_BYTES),
  );
  if (context.member.id !== change.nodeId) {
    throw corrupt(
      `configuration change of ${memberIdText(change.nodeId)} with the context of ` +
        memberIdText(context.member.id),
    );
  }
  return context;
}

function decodeStored<T>(what: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (error instanceof JsonError) throw corrupt(`${what}: ${error.message}`);
    throw error;
  }
}

function corrupt(what: string): CorruptionError {
  return new CorruptionError(what, { file: "membership", offset: -1 });
}

/**
 * Reads the membership from a read-only view of a database.
 * @throws CorruptionError if the stored membership is corrupt.
 */
export function readMembership(view: Pick<Backend, "get" | "scan">): MembershipState {
  const reject = (): never => {
    throw new AssertionError("a fixed view was written to");
  };
  const members = new Members({
    backend: {
      get: (bucket, key) => view.get(bucket, key),
      scan: (bucket, range, visit) => view.scan(bucket, range, visit),
      put: reject,
      delete: reject,
    },
  });
  const { list, removedIds, clusterVersion, restoreId } = members;
  return { members: list, removedIds, clusterVersion, ...(restoreId !== null && { restoreId }) };
}
