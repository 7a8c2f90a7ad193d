/**
 * The entire v2 store as plain data, for import and export. Converts a Go member's snapshot to
 * backend records, and backend records to part of a snapshot for Go members.
 *
 * Go members store the v2 store as JSON (docs/spec/disk-format.md 4.2), which cannot represent
 * invalid UTF-8. The conversion therefore does not preserve values that are invalid UTF-8. A Go
 * member has the same limitation when it restarts.
 */

import { bytesToLatin1, utf8ToBytes } from "@kvorum/base";
import { JsonError } from "../json-text.ts";
import { byteTextJson } from "./byte-text-json.ts";
import { EventHistory } from "./event-history.ts";
import { formatInstant, parseInstant } from "./instant-text.ts";
import type { KeyspaceAction, KeyspaceEvent, NodeView } from "./keyspace-event.ts";
import { eventJson } from "./keyspace-json.ts";
import { KeyspaceRecords, type NodeRecord, type RecordStore } from "./keyspace-records.ts";
import { HISTORY_EVENTS } from "./limits.ts";
import { type ByteText, childPath } from "./tree-node.ts";

export interface StoredNode extends NodeRecord {
  readonly path: ByteText;
}

export interface KeyspaceImage {
  readonly index: number;
  readonly isSettled: boolean;
  /** All nodes except `/`, `/0` and `/1`. A directory precedes its contents. */
  readonly nodes: readonly StoredNode[];
  /** The event history, in ascending index order and without gaps. */
  readonly events: readonly KeyspaceEvent[];
}

/** The image of a member that has not applied any entries. */
export const EMPTY_KEYSPACE: KeyspaceImage = { index: 0, isSettled: true, nodes: [], events: [] };

const NEVER = "0001-01-01T00:00:00Z";
/**
 * A time that is later than any expiration. Using it as the current time omits the remaining TTLs
 * from the JSON. Readers compute the TTLs themselves.
 */
const END_OF_TIME = 2n ** 63n;

/** Reads the v2 store image from the backend. */
export function readKeyspaceImage(store: Pick<RecordStore, "get" | "scan">): KeyspaceImage {
  const reject = (): never => {
    throw new Error("a v2 store image is read-only");
  };
  const records = new KeyspaceRecords(
    {
      get: (bucket, key) => store.get(bucket, key),
      scan: (bucket, range, visit) => store.scan(bucket, range, visit),
      put: reject,
      delete: reject,
    },
    { isNew: false },
  );
  const nodes: StoredNode[] = [];
  records.scanNodes((path, record) => nodes.push({ ...record, path }));
  const history = new EventHistory();
  records.scanEvents((event) => history.add(event));
  return { ...records.state(), nodes, events: history.from(0) };
}

/** Replaces the v2 store in the backend with `image`. */
export function writeKeyspaceImage(store: RecordStore, image: KeyspaceImage): void {
  const records = new KeyspaceRecords(store, { isNew: false });
  records.clearNodes();
  records.clearEvents();
  for (const node of image.nodes) records.putNode(node);
  for (const event of image.events) records.putEvent(event);
  records.putState({ index: image.index, isSettled: image.isSettled });
}

// Serialization for Go members -------------------------------------------------------------------

/** Encodes the root's children, except `/0`, as JSON object members: `"1":{...},"2":{...}`. */
export function encodeKeyspaceTree({ nodes }: Pick<KeyspaceImage, "nodes">): string {
  const childrenOf = new Map<ByteText, StoredNode[]>();
  for (const node of nodes) {
    const parent = node.path.slice(0, Math.max(1, node.path.lastIndexOf("/")));
    const siblings = childrenOf.get(parent);
    if (siblings === undefined) childrenOf.set(parent, [node]);
    else siblings.push(node);
  }
  const membersOf = (path: ByteText): string =>
    (childrenOf.get(path) ?? [])
      .map((node) => `${byteTextJson(node.path.slice(childPath(path, "").length))}:${encode(node)}`)
      .join(",");
  const encode = (node: StoredNode): string =>
    `{"Path":${byteTextJson(node.path)},"CreatedIndex":${node.createdIndex},` +
    `"ModifiedIndex":${node.modifiedIndex},` +
    `"ExpireTime":"${node.expiration === null ? NEVER : formatInstant(node.expiration)}",` +
    `"Value":${byteTextJson(node.value)},` +
    `"Children":${node.isDirectory ? `{${membersOf(node.path)}}` : "null"}}`;
  const users: StoredNode = {
    path: "/1",
    isDirectory: true,
    value: "",
    expiration: null,
    createdIndex: 0,
    modifiedIndex: 0,
  };
  const others = membersOf("/");
  return `"1":${encode(users)}${others === "" ? "" : `,${others}`}`;
}

/** Encodes the value of `WatcherHub`: a ring buffer with 1000 slots. */
export function encodeKeyspaceHistory({ events }: Pick<KeyspaceImage, "events">): string {
  const places = events.map((event) => {
    const text = eventJson(event, { root: "", now: END_OF_TIME });
    return event.isRefresh ? `${text.slice(0, -1)},"refresh":true}` : text;
  });
  const size = places.length;
  while (places.length < HISTORY_EVENTS) places.push("null");
  const last = events[size - 1]?.node.modifiedIndex ?? 0;
  const queue =
    `{"Events":[${places.join(",")}],"Size":${size},"Front":0,` +
    `"Back":${size % HISTORY_EVENTS},"Capacity":${HISTORY_EVENTS}}`;
  const first = events[0]?.node.modifiedIndex ?? 0;
  return `{"EventHistory":{"Queue":${queue},"StartIndex":${first},"LastIndex":${last}}}`;
}

/**
 * Builds an image from the JSON in a Go member's snapshot.
 * @throws JsonError.
 */
export function keyspaceImageOf(store: JsonRecord): KeyspaceImage {
  const index = counterOf(store["CurrentIndex"]);
  const nodes: StoredNode[] = [];
  const waiting: [path: ByteText, children: JsonRecord][] = [
    ["/", recordOf(recordOf(store["Root"])["Children"])],
  ];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const [parent, children] = next;
    for (const [name, child] of Object.entries(children)) {
      const path = childPath(parent, byteText(name));
      if (path === "/0") continue;
      const node = recordOf(child);
      const below = node["Children"] ?? null;
      if (below !== null) waiting.push([path, recordOf(below)]);
      if (path === "/1") continue;
      nodes.push({
        path,
        isDirectory: below !== null,
        value: byteText(textOf(node["Value"])),
        expiration: instantOf(node["ExpireTime"]),
        createdIndex: counterOf(node["CreatedIndex"]),
        modifiedIndex: counterOf(node["ModifiedIndex"]),
      });
    }
  }
  nodes.sort((a, b) => (a.path < b.path ? -1 : 1));
  return { index, isSettled: index > 0, nodes, events: eventsOf(store["WatcherHub"]) };
}

/** A JSON object. */
export type JsonRecord = { readonly [name: string]: unknown };

function eventsOf(hub: unknown): readonly KeyspaceEvent[] {
  if (hub === undefined || hub === null) return [];
  const queue = recordOf(recordOf(recordOf(hub)["EventHistory"])["Queue"]);
  const places = queue["Events"] ?? [];
  if (!Array.isArray(places)) throw new JsonError("the events are not an array");
  return places
    .filter((place) => place !== null)
    .map((place) => {
      const event = recordOf(place);
      return {
        action: textOf(event["action"]) as KeyspaceAction,
        node: viewOf(recordOf(event["node"])),
        previous: event["prevNode"] == null ? null : viewOf(recordOf(event["prevNode"])),
        isRefresh: event["refresh"] === true,
      };
    })
    .sort((a, b) => a.node.modifiedIndex - b.node.modifiedIndex);
}

function viewOf(node: JsonRecord): NodeView {
  return {
    path: byteText(textOf(node["key"])),
    value: typeof node["value"] === "string" ? byteText(node["value"]) : null,
    isDirectory: node["dir"] === true,
    expiration: instantOf(node["expiration"]),
    nodes: null,
    createdIndex: counterOf(node["createdIndex"]),
    modifiedIndex: counterOf(node["modifiedIndex"]),
  };
}

/** @throws JsonError if `value` is not an object. */
export function recordOf(value: unknown): JsonRecord {
  if (typeof value !== "object" || value === null) throw new JsonError("an object is missing");
  return value as JsonRecord;
}

function textOf(value: unknown): string {
  if (value === undefined) return "";
  if (typeof value !== "string") throw new JsonError("invalid string in the v2 store");
  return value;
}

function counterOf(value: unknown): number {
  if (value === undefined) return 0;
  if (!Number.isSafeInteger(value) || (value as number) < 0) {
    throw new JsonError("invalid index in the v2 store");
  }
  return value as number;
}

function instantOf(value: unknown): bigint | null {
  if (value === undefined || value === null || value === NEVER) return null;
  const instant = typeof value === "string" ? parseInstant(value) : null;
  if (instant === null) throw new JsonError("invalid expiration time in the v2 store");
  return instant;
}

function byteText(text: string): ByteText {
  return bytesToLatin1(utf8ToBytes(text));
}
