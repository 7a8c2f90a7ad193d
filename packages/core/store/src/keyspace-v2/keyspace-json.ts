/**
 * Encodes v2 store events as JSON, byte for byte as etcd does in HTTP API responses and in Go
 * members' snapshots. docs/spec/v2-api.md 3.
 */

import { byteTextChunks, byteTextJson } from "./byte-text-json.ts";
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
  const previous =
    event.previous === null ? "" : `,"prevNode":${nodeJson(event.previous, options)}`;
  return `{"action":"${event.action}","node":${nodeJson(event.node, options)}${previous}}`;
}

/**
 * Chunked version of `eventJson`. Returns null if the values are short enough to encode without
 * yielding.
 */
export function longEventJson(
  event: KeyspaceEvent,
  options: JsonOptions & { readonly write: (chunk: string) => void },
): Generator<void, void> | null {
  const values = [event.node, event.previous].flatMap((view) => view?.value ?? []);
  const charsCount = values.reduce((sum, value) => sum + value.length, 0);
  return charsCount > SHORT_LISTING_CHARS ? renderEvent(event, values, options) : null;
}

function* renderEvent(
  event: KeyspaceEvent,
  values: readonly ByteText[],
  { write, ...options }: JsonOptions & { readonly write: (chunk: string) => void },
): Generator<void, void> {
  const [node, previous] = [event.node, event.previous].map(
    (view) => view && { ...view, value: view.value && "" },
  );
  // Quotes inside strings are escaped, so only value fields can match NO_VALUE.
  const gaps = eventJson({ ...event, node: node!, previous: previous! }, options).split(NO_VALUE);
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

export function nodeJson(node: NodeView, options: JsonOptions): string {
  const { nodes } = node;
  if (nodes !== null && nodes.length > 0) {
    const { start, end } = directoryJson(node, options);
    return `${start}${nodes.map((child) => nodeJson(child, options)).join(",")}${end}`;
  }
  return `{${[...ownFields(node, options), ...indexFields(node)].join(",")}}`;
}

/** Returns the JSON before and after the children of a non-empty directory listing. */
export function directoryJson(
  node: NodeView,
  options: JsonOptions,
): { readonly start: string; readonly end: string } {
  return {
    start: `{${[...ownFields(node, options), '"nodes":['].join(",")}`,
    end: `${["]", ...indexFields(node)].join(",")}}`,
  };
}

function ownFields(node: NodeView, options: JsonOptions): readonly string[] {
  const fields: string[] = [];
  const key = node.path.slice(options.root.length);
  if (key !== "") fields.push(`"key":${byteTextJson(key)}`);
  if (node.value !== null) fields.push(`"value":${byteTextJson(node.value)}`);
  if (node.isDirectory) fields.push('"dir":true');
  if (node.expiration !== null) {
    fields.push(`"expiration":"${formatInstant(node.expiration)}"`);
    const ttl = secondsLeft(node.expiration, options.now);
    if (ttl > 0) fields.push(`"ttl":${ttl}`);
  }
  return fields;
}

function indexFields({ modifiedIndex, createdIndex }: NodeView): readonly string[] {
  const fields: string[] = [];
  if (modifiedIndex > 0) fields.push(`"modifiedIndex":${modifiedIndex}`);
  if (createdIndex > 0) fields.push(`"createdIndex":${createdIndex}`);
  return fields;
}

/** Whole seconds, rounded up. */
function secondsLeft(expiration: bigint, now: bigint): bigint {
  return (expiration - now + NANOS_PER_SECOND - 1n) / NANOS_PER_SECOND;
}
