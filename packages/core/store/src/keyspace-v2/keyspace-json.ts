/**
 * Encodes v2 store events as JSON, byte for byte as etcd does in HTTP API responses and in Go
 * members' snapshots. docs/spec/v2-api.md 3.
 */

import { byteTextChunks, decodeByteText, quoteByteText } from "./byte-text-json.ts";
import { formatInstant } from "./instant-text.ts";
import type { KeyspaceEvent, NodeView } from "./keyspace-event.ts";
import { SHORT_LISTING_CHARS } from "./limits.ts";
import type { ByteText } from "./tree-node.ts";

export interface JsonOptions {
  /** The prefix to strip from paths. */
  readonly root: ByteText;
  /** The current time in Unix nanoseconds, used to compute remaining TTLs. */
  readonly now: bigint;
}

const NANOS_PER_SECOND = 1_000_000_000n;

export function eventJson(event: KeyspaceEvent, options: JsonOptions): string {
  return decodeByteText(eventBytes(event, options));
}

function eventBytes(event: KeyspaceEvent, options: JsonOptions): ByteText {
  const previous =
    event.previous === null ? "" : `,"prevNode":${nodeJson(event.previous, options)}`;
  return `{"action":"${event.action}","node":${nodeJson(event.node, options)}${previous}}`;
}

/**
 * Chunked version of `eventJson`, which writes UTF-8 bytes and splits no character. Returns null if
 * the values are short enough to encode without yielding.
 */
export function longEventJson(
  event: KeyspaceEvent,
  options: JsonOptions & { readonly write: (chunk: ByteText) => void },
): Generator<void, void> | null {
  const charsCount = (event.node.value?.length ?? 0) + (event.previous?.value?.length ?? 0);
  return charsCount > SHORT_LISTING_CHARS ? renderEvent(event, options) : null;
}

function* renderEvent(
  event: KeyspaceEvent,
  { write, ...options }: JsonOptions & { readonly write: (chunk: ByteText) => void },
): Generator<void, void> {
  const values = [event.node, event.previous].flatMap((view) => view?.value ?? []);
  const [node, previous] = [event.node, event.previous].map(
    (view) => view && { ...view, value: view.value && "" },
  );
  // Quotes inside strings are escaped, so only value fields can match NO_VALUE.
  const gaps = eventBytes({ ...event, node: node!, previous: previous! }, options).split(NO_VALUE);
  write(gaps[0]!);
  for (const [i, value] of values.entries()) {
    write('"value":');
    for (const chunk of byteTextChunks(value)) {
      write(chunk);
      yield;
    }
    write(gaps[i + 1]!);
  }
}

const NO_VALUE = '"value":""';

export function nodeJson(node: NodeView, options: JsonOptions): ByteText {
  const { nodes } = node;
  if (nodes !== null && nodes.length > 0) {
    const children = nodes.map((child) => nodeJson(child, options)).join(",");
    return `${directoryStart(node, options)}${children}${directoryEnd(node)}`;
  }
  return `{${joinFields(ownFields(node, options), indexFields(node))}}`;
}

/** Returns the JSON before the children of a non-empty directory listing. */
export function directoryStart(node: NodeView, options: JsonOptions): ByteText {
  return `{${joinFields(ownFields(node, options), '"nodes":[')}`;
}

/** Returns the JSON after the children. */
export function directoryEnd(node: NodeView): ByteText {
  return `${joinFields("]", indexFields(node))}}`;
}

/** Joins two lists of fields, either of which may be empty. */
function joinFields(first: string, second: string): string {
  return first === "" || second === "" ? first + second : `${first},${second}`;
}

function ownFields(node: NodeView, options: JsonOptions): string {
  const key = node.path.slice(options.root.length);
  let fields = key === "" ? "" : `"key":${quoteByteText(key)}`;
  if (node.value !== null) fields = joinFields(fields, `"value":${quoteByteText(node.value)}`);
  if (node.isDirectory) fields = joinFields(fields, '"dir":true');
  if (node.expiration === null) return fields;
  fields = joinFields(fields, `"expiration":"${formatInstant(node.expiration)}"`);
  const ttl = secondsLeft(node.expiration, options.now);
  return ttl > 0 ? `${fields},"ttl":${ttl}` : fields;
}

function indexFields({ modifiedIndex, createdIndex }: NodeView): string {
  return joinFields(
    modifiedIndex > 0 ? `"modifiedIndex":${modifiedIndex}` : "",
    createdIndex > 0 ? `"createdIndex":${createdIndex}` : "",
  );
}

/** Whole seconds, rounded up. */
function secondsLeft(expiration: bigint, now: bigint): bigint {
  return (expiration - now + NANOS_PER_SECOND - 1n) / NANOS_PER_SECOND;
}
