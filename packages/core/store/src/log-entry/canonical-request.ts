/** Prepares a client's request bytes for a log entry. */

import { assert } from "@kvorum/base";
import { canonicalEncoding, etcdserverpb, type MessageDescriptor } from "@kvorum/proto";

/** Request types by their field number in InternalRaftRequest. */
const requestTypes = new Map<number, MessageDescriptor>();

/**
 * Returns the request in an encoding that Kvorum and Go etcd 3.4 to 3.7 decode identically.
 * @param field - the request's field number in InternalRaftRequest.
 * @throws DecodeError if `request` is not a valid encoding.
 */
export function canonicalRequest(field: number, request: Uint8Array): Uint8Array {
  let type = requestTypes.get(field);
  if (type === undefined) {
    const { fields } = etcdserverpb.messageTypes["InternalRaftRequest"]!;
    type = fields.find(({ number }) => number === field)?.message?.();
    assert(type !== undefined, `field ${field} of a log entry is not a request`);
    requestTypes.set(field, type);
  }
  return canonicalEncoding(type, request);
}
