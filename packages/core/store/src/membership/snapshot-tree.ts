/**
 * The JSON in a `.snap` file: the v2 store tree, from which 3.4 and 3.5 members load their
 * membership and v2 API data. If the v2 data is not requested, the smallest tree they accept is
 * written. docs/spec/disk-format.md 4.2.
 *
 *   /0/members/<id hex>/raftAttributes   /0/members/<id hex>/attributes (once it is published)
 *   /0/removed_members/<id hex>          /0/version
 *   /1 v2 keys, /2 v2 auth
 */

import { bytesToUtf8, CorruptionError, jsonString, utf8ToBytes } from "@kvorum/base";
import { JsonError } from "../json-text.ts";
import {
  encodeKeyspaceHistory,
  encodeKeyspaceTree,
  type JsonRecord,
  type KeyspaceImage,
  keyspaceImageOf,
  recordOf,
} from "../keyspace-v2/keyspace-image.ts";
import {
  attributesText,
  decodeAttributes,
  type Member,
  memberIdText,
  parseMemberId,
  raftAttributesText,
} from "./member-json.ts";

export interface MembershipState {
  readonly members: readonly Member[];
  readonly removedIds: readonly bigint[];
  /** The cluster version as a full semver string, or null if it has not been decided yet. */
  readonly clusterVersion: string | null;
  /** See `Members.restoreId`. A bbolt file lacks it, and Go etcd ignores it in a tree. */
  readonly restoreId?: string;
}

export interface SnapshotTree extends MembershipState {
  /** Whether the tree contains v2 API data. */
  readonly hasV2Data: boolean;
  readonly keyspace: KeyspaceImage;
}

/** Version of the tree's own format. */
const TREE_VERSION = 2;
const NEVER_EXPIRES = "0001-01-01T00:00:00Z";

/** @param keyspace - null omits the v2 API data, which Kvorum members store elsewhere. */
export function encodeSnapshotTree(
  state: MembershipState,
  keyspace: KeyspaceImage | null = null,
): Uint8Array {
  const members: [string, string][] = [];
  const memberNode = (path: string, member: Member): string => {
    const children: [string, string][] = [];
    if (member.name !== "") {
      children.push(["attributes", leaf(`${path}/attributes`, attributesText(member))]);
    }
    children.push(["raftAttributes", leaf(`${path}/raftAttributes`, raftAttributesText(member))]);
    return directory(path, children);
  };
  for (const member of state.members) {
    const id = memberIdText(member.id);
    members.push([id, memberNode(`/0/members/${id}`, member)]);
  }
  const removed = state.removedIds.map((removedId): [string, string] => {
    const id = memberIdText(removedId);
    return [id, leaf(`/0/removed_members/${id}`, "")];
  });
  const cluster: [string, string][] = [
    ["members", directory("/0/members", members)],
    ["removed_members", directory("/0/removed_members", removed)],
  ];
  if (state.clusterVersion !== null) {
    cluster.push(["version", leaf("/0/version", state.clusterVersion)]);
  }
  const others = encodeKeyspaceTree(keyspace ?? { nodes: [] });
  const root = node("/", "", `{"0":${directory("/0", cluster)},${others}}`);
  const history = keyspace === null ? "" : `"WatcherHub":${encodeKeyspaceHistory(keyspace)},`;
  const index = keyspace?.index ?? 0;
  const restore =
    state.restoreId === undefined ? "" : `"KvorumRestoreId":${jsonString(state.restoreId)},`;
  return utf8ToBytes(
    `{"Root":${root},${history}${restore}"CurrentIndex":${index},"CurrentVersion":${TREE_VERSION}}`,
  );
}

/** @throws CorruptionError if the bytes are not a valid snapshot tree. */
export function decodeSnapshotTree(bytes: Uint8Array): SnapshotTree {
  try {
    return readTree(recordOf(JSON.parse(bytesToUtf8(bytes))));
  } catch (error) {
    if (!(error instanceof JsonError || error instanceof SyntaxError)) throw error;
    throw new CorruptionError(`membership of a snapshot: ${error.message}`, {
      file: "snapshot",
      offset: -1,
    });
  }
}

function readTree(store: JsonRecord): SnapshotTree {
  const top = childrenOf(recordOf(store["Root"]));
  const cluster = childrenOf(top.get("0"));
  const members: Member[] = [];
  for (const [text, node] of childrenOf(cluster.get("members"))) {
    const children = childrenOf(node);
    const raftAttributes = decodeAttributes(textOf(children.get("raftAttributes"), "member"));
    const published = children.get("attributes");
    const { name, clientUrls } =
      published === undefined
        ? { name: "", clientUrls: [] }
        : decodeAttributes(textOf(published, "member"));
    const { peerUrls, isLearner } = raftAttributes;
    members.push({ id: idOf(text), name, peerUrls, clientUrls, isLearner });
  }
  members.sort((a, b) => (a.id < b.id ? -1 : 1));
  const removedIds = [...childrenOf(cluster.get("removed_members")).keys()].map(idOf);
  removedIds.sort((a, b) => (a < b ? -1 : 1));
  const version = cluster.get("version");
  const keyspace = keyspaceImageOf(store);
  const restoreId = store["KvorumRestoreId"];
  return {
    ...(typeof restoreId === "string" && { restoreId }),
    members,
    removedIds,
    clusterVersion: version === undefined ? null : textOf(version, "version"),
    keyspace,
    hasV2Data: keyspace.nodes.some(({ path }) => !UNUSED_ACCOUNTS.has(path)),
  };
}

/** Nodes that members create even if the v2 API's accounts have never been used. */
export const UNUSED_ACCOUNTS: ReadonlySet<string> = new Set([
  "/2",
  "/2/enabled",
  "/2/roles",
  "/2/users",
]);

function childrenOf(node: JsonRecord | undefined): Map<string, JsonRecord> {
  const children = node?.["Children"] ?? null;
  if (children === null) return new Map();
  return new Map(
    Object.entries(recordOf(children)).map(([name, child]) => [name, recordOf(child)]),
  );
}

function textOf(node: JsonRecord | undefined, what: string): string {
  const value = node?.["Value"];
  if (typeof value !== "string") throw new JsonError(`${what} without a value`);
  return value;
}

function idOf(text: string): bigint {
  const id = parseMemberId(text);
  if (id === undefined) throw new JsonError(`${jsonString(text)} is not a valid member ID`);
  return id;
}

function leaf(path: string, value: string): string {
  return node(path, value, "null");
}

function directory(path: string, children: readonly (readonly [string, string])[]): string {
  // Go writes maps with their keys sorted.
  const sorted = [...children].sort(([a], [b]) => (a < b ? -1 : 1));
  return node(
    path,
    "",
    `{${sorted.map(([name, text]) => `${jsonString(name)}:${text}`).join(",")}}`,
  );
}

function node(path: string, value: string, children: string): string {
  return (
    `{"Path":${jsonString(path)},"CreatedIndex":0,"ModifiedIndex":0,` +
    `"ExpireTime":"${NEVER_EXPIRES}","Value":${jsonString(value)},"Children":${children}}`
  );
}
