/** The JSON encoding of keys, values, leases and changes. */

import { isUtf8 } from "node:buffer";
import { bytesToUtf8WithBom } from "@kvorum/base";
import * as mvccpb from "@kvorum/proto/mvccpb";
import { type RevisionTimes, timeJson } from "../revision-times.ts";

export type JsonObject = { [name: string]: unknown };

export const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Returns `{ [name]: text }`, or `{ [name + "Base64"]: ... }` if the bytes are not UTF-8. */
export function bytesField(name: string, bytes: Uint8Array): JsonObject {
  return addBytes({}, name, bytes);
}

function addBytes(object: JsonObject, name: string, bytes: Uint8Array): JsonObject {
  const text = bytesToUtf8WithBom(bytes);
  // Invalid bytes decode to U+FFFD, which valid text seldom has.
  if (!text.includes("\ufffd") || isUtf8(bytes)) object[name] = text;
  else object[`${name}Base64`] = bytes.toBase64();
  return object;
}

/** Like `bytesField` for a list. The base64 list is present only if it is not empty. */
export function bytesListField(name: string, list: readonly Uint8Array[]): JsonObject {
  const texts: string[] = [];
  const binary: string[] = [];
  for (const buffer of list.map(asBuffer)) {
    if (isUtf8(buffer)) texts.push(buffer.toString());
    else binary.push(buffer.toString("base64"));
  }
  return binary.length === 0 ? { [name]: texts } : { [name]: texts, [`${name}Base64`]: binary };
}

/** Formats a key for an error message. */
export const quoteKey = (key: Uint8Array): string =>
  JSON.stringify(asBuffer(key.subarray(0, 256)).toString());

/** Formats a lease ID as etcdctl does; null for no lease. */
export function leaseText(id: bigint): string | null {
  return id === 0n ? null : BigInt.asUintN(64, id).toString(16).padStart(16, "0");
}

/** Returns null unless `text` is a nonzero hexadecimal ID. */
export function parseLeaseId(text: string): bigint | null {
  return /^[0-9a-f]{1,16}$/i.test(text) ? BigInt.asIntN(64, BigInt(`0x${text}`)) || null : null;
}

export interface EntryOptions {
  /** Values longer than this are omitted, and `size` reports their length. -1 omits every value. */
  readonly maxValueBytes?: number | undefined;
  /** Adds the `time` of the entry's revision. */
  readonly revisionTimes?: RevisionTimes | null;
}

/** The options for the query parameters `values` and `maxValueBytes`. */
export function entryOptions(query: EntryOptions & { values?: boolean | undefined }): EntryOptions {
  return { maxValueBytes: query.values === false ? -1 : query.maxValueBytes };
}

/** @param json - receives the fields, after those that it already has. */
export function entryJson(
  kv: mvccpb.KeyValue,
  { maxValueBytes, revisionTimes }: EntryOptions = {},
  json: JsonObject = {},
): JsonObject {
  addBytes(json, "key", kv.key);
  if (maxValueBytes !== undefined && kv.value.length > maxValueBytes)
    json["size"] = kv.value.length;
  else addBytes(json, "value", kv.value);
  json["revision"] = kv.modRevision;
  json["createRevision"] = kv.createRevision;
  json["version"] = kv.version;
  json["lease"] = leaseText(kv.lease);
  if (revisionTimes) json["time"] = timeJson(revisionTimes, kv.modRevision);
  return json;
}

export function deletionJson(
  key: Uint8Array,
  revision: number,
  { revisionTimes }: EntryOptions = {},
): JsonObject {
  return {
    type: "delete",
    ...bytesField("key", key),
    revision,
    ...(revisionTimes && { time: timeJson(revisionTimes, revision) }),
  };
}

export interface ChangeOptions extends EntryOptions {
  readonly previous?: boolean | undefined;
}

export function changeJson({ type, kv, prevKv }: mvccpb.Event, options: ChangeOptions): JsonObject {
  const change =
    type === mvccpb.EventType.DELETE
      ? deletionJson(kv!.key, kv!.modRevision)
      : entryJson(kv!, options, { type: "put" });
  if (options.previous === true) change["previous"] = prevKv && entryJson(prevKv, options);
  return change;
}

/**
 * Appends array properties whose items are already serialized, so that large lists can be
 * serialized incrementally.
 */
export function withLists(
  object: JsonObject,
  lists: { [name: string]: readonly string[] },
): string {
  const members = Object.entries(lists).map(([name, items]) => `,"${name}":[${items.join(",")}]`);
  return `${JSON.stringify(object).slice(0, -1)}${members.join("")}}`;
}
