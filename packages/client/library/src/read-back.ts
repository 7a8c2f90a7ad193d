/** Reads a value that was written but is not committed yet. */

import { equalBytes } from "@kvorum/base";
import type { Codec } from "./codecs.ts";

/**
 * Returns a new value that represents `bytes`, the earlier encoding of `value`. This is the decoded
 * value, unless the codec drops fields or cannot decode, as with only a public key. It is then a copy
 * of `value`, so that writing the result again loses nothing.
 *
 * @internal
 */
export function readBack<Value>(codec: Codec<Value>, value: Value, bytes: Uint8Array): Value {
  let decoded: Value;
  try {
    decoded = codec.decode(bytes.slice());
  } catch (error) {
    const copy = deepCopy(value);
    // A codec that encrypts returns different bytes even if the value has not been modified.
    if (encodesTo(codec, copy, bytes) || !encodesTo(codec, copy, codec.encode(copy))) return copy;
    throw error;
  }
  if (encodesTo(codec, decoded, bytes)) return decoded;
  const copy = deepCopy(value);
  return encodesTo(codec, copy, bytes) ? copy : decoded;
}

function encodesTo<Value>(codec: Codec<Value>, value: Value, bytes: Uint8Array): boolean {
  try {
    return equalBytes(codec.encode(value), bytes);
  } catch {
    // The candidate lacks something that the encoder needs.
    return false;
  }
}

/** Unlike structuredClone(), this keeps prototypes and accepts functions. */
function deepCopy<Value>(value: Value, copies = new Map<unknown, unknown>()): Value {
  if (typeof value !== "object" || value === null) return value;
  if (copies.has(value)) return copies.get(value) as Value;
  if (Buffer.isBuffer(value)) return Buffer.from(value) as Value;
  if (value instanceof Date || ArrayBuffer.isView(value)) return structuredClone(value);
  if (value instanceof Map) return new Map(deepCopy([...value], copies)) as Value;
  if (value instanceof Set) return new Set(deepCopy([...value], copies)) as Value;
  const copy = Array.isArray(value) ? [] : Object.create(Object.getPrototypeOf(value));
  copies.set(value, copy);
  const fields = Object.entries(value).map(([name, field]) => [name, deepCopy(field, copies)]);
  return Object.defineProperties(
    copy,
    Object.getOwnPropertyDescriptors(Object.fromEntries(fields)),
  );
}
