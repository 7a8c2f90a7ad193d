/**
 * A lease's keys encoded as in a LeaseTimeToLive response: consecutive `keys` fields. Members pass
 * them in this format to avoid allocating hundreds of thousands of arrays.
 */

import { EMPTY_BYTES, latin1ToBytes } from "@kvorum/base";
import { lengthDelimited, Reader, Writer } from "@kvorum/proto";

/** Tag of `LeaseTimeToLiveResponse.keys`. */
const KEYS = 0x2a;

/** Encodes the keys, yielding after every `stepKeys` keys. */
export function* packKeys(keys: readonly string[], stepKeys: number): Generator<void, Uint8Array> {
  if (keys.length === 0) return EMPTY_BYTES;
  let size = 0;
  for (let i = 0; i < keys.length; i++) {
    size += 1 + lengthDelimited(keys[i]!.length);
    if (i % stepKeys === stepKeys - 1) yield;
  }
  const writer = new Writer(size);
  for (let i = 0; i < keys.length; i++) {
    writer.uint32(KEYS);
    writer.bytes(latin1ToBytes(keys[i]!));
    if (i % stepKeys === stepKeys - 1) yield;
  }
  return writer.finish();
}

/**
 * Visits each key as a view into `packed`, yielding after every `stepKeys` keys.
 * @throws DecodeError
 */
export function* visitPackedKeys(
  packed: Uint8Array,
  stepKeys: number,
  visit: (key: Uint8Array) => void,
): Generator<void, void> {
  const reader = new Reader(packed);
  for (let steps = 1; reader.position < packed.length; steps++) {
    const tag = reader.tag();
    if (tag === KEYS) visit(reader.bytes());
    else reader.skip(tag);
    if (steps % stepKeys === 0) yield;
  }
}
