/**
 * Encodes and decodes raftpb.Message. See docs/spec/peer-protocol.md 9.
 *
 * The encoder always writes fields 1 to 8, 10 and 11 in numeric order, as etcd 3.4 to 3.6 do. It
 * writes the snapshot (9) and context (12) only if they are present. It never writes fields 13 and
 * 14, which belong to local storage messages. Every release can read this format. The encoder is
 * not generated code, so that it can write directly into the stream's buffer in one pass.
 *
 * The decoder accepts the same input as the generated decoder, except that it rejects numbers above
 * 2^53, which never occur in a valid message. Byte fields are views of the input.
 */

import { DecodeError, int64Size, raftpb } from "@kvorum/proto";
import type { OutputBuffer } from "./output-buffer.ts";

const { MessageType } = raftpb;

/** Upper bound on a message's encoded size, excluding entries, snapshot and context. */
const FIXED_FIELDS_BYTES = 96;
/** Upper bound on the encoded size of an entry's type, term, index and data prefix. */
const ENTRY_FIELDS_BYTES = 48;

/** Returns the size in bytes of an entry as `writeEntry` encodes it. */
export function entrySize(entry: raftpb.Entry): number {
  const data = entry.Data;
  const size = 3 + int64Size(entry.Type) + int64Size(entry.Term) + int64Size(entry.Index);
  return data === null ? size : size + 1 + int64Size(data.length) + data.length;
}

export function writeEntry(entry: raftpb.Entry, output: OutputBuffer): void {
  const data = entry.Data;
  output.reserve(ENTRY_FIELDS_BYTES + (data === null ? 0 : data.length));
  output.byte(0x08);
  output.varint(entry.Type);
  output.byte(0x10);
  output.varint(entry.Term);
  output.byte(0x18);
  output.varint(entry.Index);
  if (data !== null) {
    output.byte(0x22);
    output.varint(data.length);
    output.append(data);
  }
}

export function writeMessage(message: raftpb.Message, output: OutputBuffer): void {
  output.reserve(FIXED_FIELDS_BYTES);
  output.byte(0x08);
  output.varint(message.type);
  output.byte(0x10);
  output.bigVarint(message.to);
  output.byte(0x18);
  output.bigVarint(message.from);
  output.byte(0x20);
  output.varint(message.term);
  output.byte(0x28);
  output.varint(message.logTerm);
  output.byte(0x30);
  output.varint(message.index);
  const entries = message.entries;
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]!;
    output.reserve(ENTRY_FIELDS_BYTES);
    output.byte(0x3a);
    output.varint(entrySize(entry));
    writeEntry(entry, output);
  }
  output.reserve(FIXED_FIELDS_BYTES);
  output.byte(0x40);
  output.varint(message.commit);
  if (message.snapshot !== null) {
    writeBytes(0x4a, raftpb.encodeSnapshot(message.snapshot), output);
  }
  output.byte(0x50);
  output.byte(message.reject ? 1 : 0);
  output.byte(0x58);
  output.varint(message.rejectHint);
  if (message.context !== null && message.context.length > 0) {
    writeBytes(0x62, message.context, output);
  }
}

/** Writes a bytes field, and reserves space for the fixed fields that may follow. */
function writeBytes(tag: number, value: Uint8Array, output: OutputBuffer): void {
  output.reserve(FIXED_FIELDS_BYTES + value.length);
  output.byte(tag);
  output.varint(value.length);
  output.append(value);
}

/**
 * @throws DecodeError if the bytes are malformed, or if they encode a message that Raft could not
 *   have sent.
 */
export function readMessage(bytes: Uint8Array): raftpb.Message {
  const message = raftpb.decodeMessage(bytes);
  if (
    !Number.isSafeInteger(message.term) ||
    !Number.isSafeInteger(message.logTerm) ||
    !Number.isSafeInteger(message.index) ||
    !Number.isSafeInteger(message.commit) ||
    !Number.isSafeInteger(message.rejectHint)
  ) {
    throw new DecodeError("number exceeds 2^53 in a raft message");
  }
  const entries = message.entries;
  for (let i = 0; i < entries.length; i++) checkEntry(entries[i]!);
  // Members up to 3.6 write an empty snapshot into every message.
  if (message.snapshot !== null && (message.snapshot.metadata?.index ?? 0) === 0) {
    message.snapshot = null;
  }
  return message;
}

/** @throws DecodeError under the same conditions as readMessage. */
export function readEntry(bytes: Uint8Array): raftpb.Entry {
  const entry = raftpb.decodeEntry(bytes);
  checkEntry(entry);
  return entry;
}

function checkEntry(entry: raftpb.Entry): void {
  if (!Number.isSafeInteger(entry.Term) || !Number.isSafeInteger(entry.Index)) {
    throw new DecodeError("number exceeds 2^53 in a raft entry");
  }
  if (entry.Type < 0) throw new DecodeError(`invalid raft entry type ${entry.Type}`);
}

/** Whether this is the message stream's link heartbeat, in either of its two encodings. */
export function isLinkHeartbeat(message: raftpb.Message): boolean {
  return message.type === MessageType.MsgHeartbeat && message.from === 0n && message.to === 0n;
}

/**
 * Whether this is a local or unknown message type, which is never sent or accepted over the
 * network.
 */
export function isLocalType(type: number): boolean {
  switch (type) {
    case MessageType.MsgHup:
    case MessageType.MsgBeat:
    case MessageType.MsgUnreachable:
    case MessageType.MsgSnapStatus:
    case MessageType.MsgCheckQuorum:
    case MessageType.MsgStorageAppend:
    case MessageType.MsgStorageAppendResp:
    case MessageType.MsgStorageApply:
    case MessageType.MsgStorageApplyResp:
      return true;
    default:
      return type < 0 || type > MessageType.MsgForgetLeader;
  }
}
