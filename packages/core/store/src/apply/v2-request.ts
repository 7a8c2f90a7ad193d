/**
 * Classifies the v2 Requests in the log (docs/spec/apply.md 3). etcd releases up to 3.5 use v2
 * Requests to write member attributes and the cluster version. All other v2 Requests come from the
 * v2 API and operate on the v2 store.
 */

import {
  bytesToLatin1,
  bytesToUtf8,
  compareVersions,
  EMPTY_BYTES,
  type MinorVersion,
} from "@kvorum/base";
import { v2pb } from "@kvorum/proto";
import { clusterVersionOf } from "../membership/cluster-version-text.ts";

/** What a v2 Request in the log means. */
export type V2Command =
  | { readonly kind: "attributes"; readonly memberId: bigint; readonly value: V2Attributes }
  | { readonly kind: "version"; readonly version: string }
  /**
   * An invalid cluster version that no member would propose. The request consumes an index and
   * changes nothing.
   */
  | { readonly kind: "badVersion"; readonly version: string }
  | { readonly kind: "badAttributes"; readonly reason: string }
  | { readonly kind: "nothing" }
  | { readonly kind: "keyspace"; readonly request: v2pb.Request };

export interface V2Attributes {
  readonly name: string;
  readonly clientUrls: readonly string[];
}

export interface V2Request {
  readonly id: bigint;
  readonly command: V2Command;
}

/** The last cluster version written as a v2 Request. Later versions use v3 requests. */
const LAST_VERSION: MinorVersion = { major: 3, minor: 7 };
const ATTRIBUTES_PATH = /^\/0\/members\/([0-9a-f]{1,16})\/attributes$/;

/** @throws DecodeError on malformed bytes. */
export function decodeV2Request(bytes: Uint8Array): V2Request {
  const request = v2pb.decodeRequest(bytes);
  return { id: request.ID, command: commandOf(request) };
}

function commandOf(request: v2pb.Request): V2Command {
  const method = bytesToLatin1(request.Method ?? EMPTY_BYTES);
  // A read that is ordered through the log. etcd 3.4 issues one for each request to /health.
  if (method === "QGET") return { kind: "nothing" };
  const isConditional =
    request.PrevExist !== null ||
    request.PrevIndex !== 0n ||
    (request.PrevValue !== null && request.PrevValue.length > 0);
  if (method === "PUT" && !isConditional) {
    const path = bytesToLatin1(request.Path ?? EMPTY_BYTES);
    // Decode lazily: v2 store values may be large and need not be text.
    const value = (): string => bytesToUtf8(request.Val ?? EMPTY_BYTES);
    if (path === "/0/version") return versionCommand(value());
    const match = ATTRIBUTES_PATH.exec(path);
    if (match !== null) {
      const attributes = parseAttributes(value());
      return attributes === null
        ? { kind: "badAttributes", reason: `the attributes of member ${match[1]} are unreadable` }
        : { kind: "attributes", memberId: BigInt(`0x${match[1]}`), value: attributes };
    }
  }
  return { kind: "keyspace", request };
}

function versionCommand(version: string): V2Command {
  const decided = clusterVersionOf(version);
  return decided !== null && compareVersions(decided, LAST_VERSION) <= 0
    ? { kind: "version", version }
    : { kind: "badVersion", version };
}

/** Returns null if the attributes JSON is malformed. */
function parseAttributes(text: string): V2Attributes | null {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return null;
  }
  if (typeof parsed !== "object" || parsed === null) return null;
  const { name, clientURLs } = parsed as { name?: unknown; clientURLs?: unknown };
  const clientUrls: readonly unknown[] = Array.isArray(clientURLs) ? clientURLs : [];
  if (!clientUrls.every((url) => typeof url === "string")) return null;
  return { name: typeof name === "string" ? name : "", clientUrls };
}
