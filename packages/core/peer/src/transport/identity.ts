/**
 * Peer identity and compatibility. Covers ID formatting, versions, the headers sent with every
 * request to a Raft path, and the compatibility check that both sides run. See
 * docs/spec/peer-protocol.md 2.
 */

import { compareVersions, type MinorVersion, parseVersion } from "@kvorum/base";

/**
 * Formats an ID as lower-case hexadecimal without leading zeros. Headers, paths, log lines and
 * metrics use this format.
 */
export function idText(id: bigint): string {
  return id.toString(16);
}

/** Parses an ID from a header or path; returns null if it is invalid. */
export function parseId(text: string): bigint | null {
  if (!/^[0-9a-fA-F]{1,64}$/.test(text)) return null;
  const id = BigInt(`0x${text}`);
  return id < 1n << 64n ? id : null;
}

/** The version assumed for releases that predate the version header. */
const UNNAMED_VERSION = "2.0.0";

export const INCOMPATIBLE_VERSION = "incompatible version";
export const CLUSTER_ID_MISMATCH = "cluster ID mismatch";

export interface Identity {
  readonly localId: bigint;
  readonly localText: string;
  readonly clusterText: string;
  readonly serverVersion: string;
  readonly minClusterVersion: string;
}

/** Returns the reason to reject the sender of these headers, or null to accept it. */
export function gateVerdict(
  identity: Identity,
  header: (lowerCaseName: string) => string | undefined,
): typeof INCOMPATIBLE_VERSION | typeof CLUSTER_ID_MISMATCH | null {
  const theirs = parseVersion(header("x-server-version") ?? UNNAMED_VERSION);
  const theirMin = parseVersion(header("x-min-cluster-version") ?? UNNAMED_VERSION);
  const ours = parseVersion(identity.serverVersion)!;
  const ourMin = parseVersion(identity.minClusterVersion)!;
  if (
    theirs === null ||
    theirMin === null ||
    compareVersions(theirs, ourMin) < 0 ||
    compareVersions(theirMin, ours) > 0
  ) {
    return INCOMPATIBLE_VERSION;
  }
  return header("x-etcd-cluster-id") === identity.clusterText ? null : CLUSTER_ID_MISMATCH;
}

/** The oldest release that supports both streams. */
const FIRST_STREAM_VERSION: MinorVersion = { major: 2, minor: 1 };

/** Whether a member supports the streams, given the version in its response header. */
export function speaksStreams(version: string | undefined): boolean {
  const theirs = parseVersion(version ?? UNNAMED_VERSION);
  return theirs !== null && compareVersions(theirs, FIRST_STREAM_VERSION) >= 0;
}

/**
 * The header that lists the database formats that a member accepts besides bbolt. Go members
 * recognize neither this header nor SNAPSHOT_HEADER.
 */
export const ACCEPTED_SNAPSHOT_HEADER = "X-Kvorum-Accept-Snapshot";
/**
 * The header that names the database format of a snapshot POST. If the header is absent, the format
 * is bbolt.
 */
export const SNAPSHOT_HEADER = "X-Kvorum-Snapshot";

/**
 * Indicates that the member dialing the append stream accepts 0x03 frames. Go members ignore it.
 */
export const ACCEPTED_COMMITS_HEADER = "X-Kvorum-Accept-Commits";

/** Returns the headers sent with every request to a Raft path. */
export function requestHeaders(
  identity: Identity,
  peerUrls: readonly string[],
  snapshotFormat: string | null,
): Readonly<Record<string, string>> {
  return {
    ...(snapshotFormat === null ? {} : { [ACCEPTED_SNAPSHOT_HEADER]: snapshotFormat }),
    "X-Server-From": identity.localText,
    "X-Server-Version": identity.serverVersion,
    "X-Min-Cluster-Version": identity.minClusterVersion,
    "X-Etcd-Cluster-ID": identity.clusterText,
    // Node rejects header characters above U+00FF, which the path of a Unix socket may contain.
    "X-PeerURLs": Buffer.from(peerUrls.join(",")).toString("latin1"),
  };
}

/**
 * Whether a response says that the local member was removed. The status alone proves nothing, because
 * a proxy can send it too.
 */
export function reportsRemoval({ status, text }: { status: number; text: string }): boolean {
  return (status === 403 || status === 410) && text.includes("removed member");
}
