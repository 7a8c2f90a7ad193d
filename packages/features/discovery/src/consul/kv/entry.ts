/**
 * How a Consul key is stored. The key `a/b` is the etcd key `consul/a/b`, and its indexes are
 * revisions. The etcd value is the Consul value, unless the key has flags or a lock. It then starts
 * with a header line, so that one write changes all fields and one permission covers them.
 */

import { bytesToUtf8WithBom } from "@kvorum/base";
import { asBuffer } from "@kvorum/feature-kit";
import type { mvccpb } from "@kvorum/proto";

export const KV_PREFIX = Buffer.from("consul/");
/** The first byte occurs in no UTF-8 text, so every text value sorts before this marker. */
export const HEADER_MARKER = Buffer.from("\xffkvorum-consul-kv/1 ", "latin1");
const MAX_HEADER_BYTES = 256;

export interface KvContent {
  readonly value: Uint8Array;
  readonly flags: bigint;
  readonly lockIndex: number;
  /** The ID of the session that holds the lock, or empty. */
  readonly session: string;
}

export interface KvEntry extends KvContent {
  /** The etcd key. */
  readonly key: Uint8Array;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

export const storedKey = (name: Uint8Array): Buffer => Buffer.concat([KV_PREFIX, name]);

export const nameOf = (key: Uint8Array): string => bytesToUtf8WithBom(key, KV_PREFIX.length);

const hasMarker = (value: Uint8Array): boolean =>
  value[0] === HEADER_MARKER[0] && HEADER_MARKER.equals(value.subarray(0, HEADER_MARKER.length));

/** A value that itself starts with the marker always gets a header, so no value is ambiguous. */
export function encodeContent({ value, flags, lockIndex, session }: KvContent): Uint8Array {
  if (flags === 0n && lockIndex === 0 && session === "" && !hasMarker(value)) return value;
  const header = JSON.stringify({ flags: String(flags), lockIndex, session });
  return Buffer.concat([HEADER_MARKER, Buffer.from(`${header}\n`), value]);
}

/** Returns views of the stored bytes. Anything that is not a valid header is part of the value. */
export function decodeEntry(stored: mvccpb.KeyValue): KvEntry {
  const content = hasMarker(stored.value) ? parseHeader(asBuffer(stored.value)) : null;
  return {
    key: stored.key,
    createIndex: stored.createRevision,
    modifyIndex: stored.modRevision,
    value: content?.value ?? stored.value,
    flags: content?.flags ?? 0n,
    lockIndex: content?.lockIndex ?? 0,
    session: content?.session ?? "",
  };
}

function parseHeader(bytes: Buffer): KvContent | null {
  const text = bytes.toString("latin1", HEADER_MARKER.length, MAX_HEADER_BYTES);
  const match = /^\{"flags":"(\d{1,20})","lockIndex":(\d{1,15}),"session":"([\w-]*)"\}\n/.exec(
    text,
  );
  if (match === null || BigInt(match[1]!) >= 2n ** 64n) return null;
  const value = bytes.subarray(HEADER_MARKER.length + match[0].length);
  return { value, flags: BigInt(match[1]!), lockIndex: Number(match[2]), session: match[3]! };
}

/** Builds the JSON as a string, because the flags have 64 bits and base64 needs no escapes. */
export function entryJson(entry: KvEntry): string {
  const key = JSON.stringify(nameOf(entry.key));
  const value = entry.value.length === 0 ? "null" : `"${entry.value.toBase64()}"`;
  const session = entry.session === "" ? "" : `"Session":${JSON.stringify(entry.session)},`;
  const indexes = `"CreateIndex":${entry.createIndex},"ModifyIndex":${entry.modifyIndex}`;
  return `{"Flags":${entry.flags || 0},"LockIndex":${entry.lockIndex},"Key":${key},"Value":${value},${session}${indexes}}`;
}
