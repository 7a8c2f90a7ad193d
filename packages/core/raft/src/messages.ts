/**
 * Basic definitions for the core: aliases of raftpb types, reserved ids, message type
 * classification and entry sizes. docs/spec/raft.md 1.5 and 2.
 *
 * Messages and entries are plain objects. They are read-only once passed into or out of the core,
 * because the log, several messages and the driver may share an entry.
 */

import { int64Size, raftpb } from "@kvorum/proto";

export type Entry = raftpb.Entry;
export type Message = raftpb.Message;
export type HardState = raftpb.HardState;
export type Snapshot = raftpb.Snapshot;
export type ConfState = raftpb.ConfState;
export type ConfChange = raftpb.ConfChange;

export const EntryType = raftpb.EntryType;
export const MessageType = raftpb.MessageType;
export const ConfChangeType = raftpb.ConfChangeType;

/** The id that means "no member", as when the leader is unknown or no vote has been cast. */
export const NONE = 0n;
/** Address of the driver's append thread. Never the id of a member. */
export const LOCAL_APPEND_THREAD = 0xffff_ffff_ffff_ffffn;
/** Address of the driver's apply thread. Never the id of a member. */
export const LOCAL_APPLY_THREAD = 0xffff_ffff_ffff_fffen;

export function isLocalThread(id: bigint): boolean {
  return id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD;
}

/**
 * Creates a message with the given type and recipient, and default values in all other fields. The
 * caller fills in the fields that the message type uses.
 */
export function createMessage(type: number, to: bigint): Message {
  return {
    type,
    to,
    from: NONE,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: [],
    commit: 0,
    vote: NONE,
    snapshot: null,
    reject: false,
    rejectHint: 0,
    context: null,
    responses: [],
  };
}

/** Creates an entry for a proposal. The leader assigns the term and index. */
export function createEntry(type: number, data: Uint8Array | null): Entry {
  return { Term: 0, Index: 0, Type: type, Data: data };
}

/** One flag for each message type, indexed by its number. */
export function typeTable(types: readonly number[]): readonly boolean[] {
  const table: boolean[] = [];
  for (let type = 0; type <= MessageType.MsgForgetLeader; type++) table.push(types.includes(type));
  return table;
}

const localTypes = typeTable([
  MessageType.MsgHup,
  MessageType.MsgBeat,
  MessageType.MsgUnreachable,
  MessageType.MsgSnapStatus,
  MessageType.MsgCheckQuorum,
  MessageType.MsgStorageAppend,
  MessageType.MsgStorageAppendResp,
  MessageType.MsgStorageApply,
  MessageType.MsgStorageApplyResp,
]);

const responseTypes = typeTable([
  MessageType.MsgAppResp,
  MessageType.MsgVoteResp,
  MessageType.MsgHeartbeatResp,
  MessageType.MsgUnreachable,
  MessageType.MsgReadIndexResp,
  MessageType.MsgPreVoteResp,
  MessageType.MsgStorageAppendResp,
  MessageType.MsgStorageApplyResp,
]);

/** Whether the type is local-only. A transport must reject such messages from the network. */
export function isLocalType(type: number): boolean {
  return localTypes[type] ?? false;
}

/** Whether the type is a response, which is accepted only from members of the configuration. */
export function isResponseType(type: number): boolean {
  return responseTypes[type] ?? false;
}

/**
 * Whether the type is a response that may be sent only after the state that it acknowledges is
 * durable.
 */
export function isGatedType(type: number): boolean {
  return (
    type === MessageType.MsgAppResp ||
    type === MessageType.MsgVoteResp ||
    type === MessageType.MsgPreVoteResp
  );
}

/**
 * Returns the encoded size of an entry in bytes. The size always includes the type field, because
 * Kvorum's encoder always writes that field.
 */
export function entrySizeBytes(entry: Entry): number {
  const data = entry.Data;
  const size = 4 + int64Size(entry.Term) + int64Size(entry.Index);
  if (data === null) return size;
  return size + 1 + int64Size(data.length) + data.length;
}

export function entriesSizeBytes(entries: readonly Entry[]): number {
  let size = 0;
  for (let i = 0; i < entries.length; i++) size += entrySizeBytes(entries[i]!);
  return size;
}

export function payloadSizeBytes(entries: readonly Entry[]): number {
  let size = 0;
  for (let i = 0; i < entries.length; i++) size += entries[i]!.Data?.length ?? 0;
  return size;
}

/**
 * Returns how many leading entries fit in `maxBytes`. Returns at least 1 unless `entries` is empty.
 */
export function countWithin(entries: readonly Entry[], maxBytes: number): number {
  let size = 0;
  for (let i = 0; i < entries.length; i++) {
    size += entrySizeBytes(entries[i]!);
    if (size > maxBytes && i > 0) return i;
  }
  return entries.length;
}

export function snapshotIndex(snapshot: Snapshot): number {
  return snapshot.metadata?.index ?? 0;
}

export function snapshotTerm(snapshot: Snapshot): number {
  return snapshot.metadata?.term ?? 0;
}

export function isEmptySnapshot(snapshot: Snapshot | null): boolean {
  return snapshot === null || snapshotIndex(snapshot) === 0;
}

export function isEmptyHardState(state: HardState): boolean {
  return state.term === 0 && state.vote === NONE && state.commit === 0;
}
