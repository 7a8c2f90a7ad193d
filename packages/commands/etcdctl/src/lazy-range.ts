import { mvccpb, etcdserverpb as pb, Reader } from "@kvorum/proto";

const KVS_TAG = 18;

export interface LazyRange extends Omit<pb.RangeResponse, "kvs"> {
  readonly kvs: Iterable<mvccpb.KeyValue> & { readonly length: number };
}

/**
 * Like `decodeRangeResponse`, but decodes each key-value pair during iteration. The pairs are then
 * short-lived, so the garbage collector does not copy them.
 */
export function decodeLazyRange(bytes: Uint8Array): LazyRange {
  const others: Uint8Array[] = [];
  let length = 0;
  for (const reader = new Reader(bytes); reader.position < bytes.length;) {
    const start = reader.position;
    const tag = reader.tag();
    reader.skip(tag);
    if (tag === KVS_TAG) length++;
    else others.push(bytes.subarray(start, reader.position));
  }
  const kvs = { length, [Symbol.iterator]: () => keyValuesOf(bytes) };
  return { ...pb.decodeRangeResponse(Buffer.concat(others)), kvs };
}

function* keyValuesOf(bytes: Uint8Array): Generator<mvccpb.KeyValue> {
  for (const reader = new Reader(bytes); reader.position < bytes.length;) {
    const tag = reader.tag();
    if (tag === KVS_TAG) yield reader.nested(mvccpb.readKeyValue, mvccpb.createKeyValue());
    else reader.skip(tag);
  }
}
