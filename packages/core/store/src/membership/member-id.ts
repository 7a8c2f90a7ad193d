/**
 * Derives ids from configuration alone, so that all members agree without communicating.
 * docs/spec/apply.md 8. The SHA-1 function is injected, and is used for naming, not security.
 */

import { assert, compareBytes, concatBytes, utf8ToBytes } from "@kvorum/base";

/** The 20-byte digest. */
export type Sha1 = (bytes: Uint8Array) => Uint8Array;

/**
 * Derives a member id. An initial member's id depends on its peer URLs and the cluster token. The
 * id of a member added later depends on its peer URLs and the request time in seconds, without a
 * token.
 */
export function deriveMemberId(
  origin: { readonly peerUrls: readonly string[] } & (
    | { readonly clusterToken: string }
    | { readonly addedUnixSeconds: number }
  ),
  sha1: Sha1,
): bigint {
  const urls = origin.peerUrls.map(utf8ToBytes).sort(compareBytes);
  const tail =
    "clusterToken" in origin ? origin.clusterToken : String(Math.floor(origin.addedUnixSeconds));
  return firstEightBytes(sha1(concatBytes([...urls, utf8ToBytes(tail)])));
}

/** Derives the cluster id from the ids of the initial members. */
export function deriveClusterId(memberIds: readonly bigint[], sha1: Sha1): bigint {
  const ascending = [...memberIds].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  return firstEightBytes(sha1(concatBytes(ascending.map(bigEndian))));
}

function bigEndian(id: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, id);
  return bytes;
}

function firstEightBytes(digest: Uint8Array): bigint {
  assert(digest.length === 20, `SHA-1 digest of ${digest.length} bytes`);
  return new DataView(digest.buffer, digest.byteOffset, 20).getBigUint64(0);
}
