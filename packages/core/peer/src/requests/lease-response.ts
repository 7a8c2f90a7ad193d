/**
 * Encodes and decodes the LeaseInternalResponse sent between members. The keys are passed through
 * without being decoded, because a lease may have many keys.
 */

import { concatBytes } from "@kvorum/base";
import { etcdserverpb, int64Size, Reader, Writer } from "@kvorum/proto";
import { PeerLease } from "../requests-port.ts";

/** Tag of `LeaseInternalResponse.LeaseTimeToLiveResponse`. */
const RESPONSE = 0x0a;
/** Tag of `LeaseTimeToLiveResponse.keys`. */
const KEYS = 0x2a;

/** Encodes the part of the response that precedes the keys. */
export function encodeLeaseHead({ id, ttl, grantedTtl, packedKeys }: PeerLease): Uint8Array {
  const fields = etcdserverpb.encodeLeaseTimeToLiveResponse({
    header: {},
    ID: id,
    TTL: ttl,
    grantedTTL: grantedTtl,
  });
  const length = fields.length + packedKeys.length;
  const prefix = new Writer(1 + int64Size(length));
  prefix.uint32(RESPONSE);
  prefix.uint32(length);
  return concatBytes([prefix.finish(), fields]);
}

/**
 * Decodes the response. Returns null if it contains no lease.
 *
 * @throws DecodeError
 */
export function decodeLease(body: Uint8Array): PeerLease | null {
  const outer = new Reader(body);
  while (outer.position < body.length) {
    const tag = outer.tag();
    if (tag === RESPONSE) return decodeResponse(outer.bytes());
    outer.skip(tag);
  }
  return null;
}

/** Members write fields in order, so all fields from the first key onward are keys. */
function decodeResponse(bytes: Uint8Array): PeerLease {
  const reader = new Reader(bytes);
  let keysStart = bytes.length;
  while (reader.position < bytes.length) {
    const start = reader.position;
    const tag = reader.tag();
    if (tag === KEYS) {
      keysStart = start;
      break;
    }
    reader.skip(tag);
  }
  const head = etcdserverpb.decodeLeaseTimeToLiveResponse(bytes.subarray(0, keysStart));
  return new PeerLease({
    id: head.ID,
    ttl: head.TTL,
    grantedTtl: head.grantedTTL,
    packedKeys: bytes.subarray(keysStart),
  });
}
