/**
 * Mutates an encoded protobuf message field by field. Unlike random byte changes, these mutations
 * mostly keep the message well-formed, so they reach the cases in which decoders disagree.
 */

import type { SeededRandom } from "@kvorum/base";
import type { MessageDescriptor } from "@kvorum/proto";
import { type AnyList, type AnyMessage, encodeAny, lengthField, varint } from "./any-message.ts";

const UNKNOWN_FIELDS = [15n, 99n, 2n ** 29n - 1n, 2n ** 29n, 2n ** 29n + 2n, 2n ** 32n + 1n];

/** Encodes a message, with a mutation in about half of the messages at each level of nesting. */
export function encodeMutated(
  descriptor: MessageDescriptor,
  message: AnyMessage,
  random: SeededRandom,
): Buffer {
  const fields: Buffer[] = [];
  for (const field of descriptor.fields) {
    const value = message[field.name];
    if (value === undefined) continue;
    for (const item of field.repeated ? (value as AnyList) : [value]) {
      fields.push(
        field.message === null
          ? encodeAny(descriptor, { [field.name]: field.repeated ? [item] : item })
          : lengthField(field.number, encodeMutated(field.message(), item as AnyMessage, random)),
      );
    }
  }
  if (random.chance(1, 2)) {
    fields.splice(random.below(fields.length + 1), 0, extraField(descriptor, fields, random));
  }
  return Buffer.concat(fields);
}

function extraField(
  descriptor: MessageDescriptor,
  fields: readonly Buffer[],
  random: SeededRandom,
): Buffer {
  if (fields.length > 0 && random.chance(1, 5)) return random.pick(fields);
  const isKnown = descriptor.fields.length > 0 && random.chance(3, 4);
  const number = isKnown
    ? BigInt(random.pick(descriptor.fields).number)
    : random.pick(UNKNOWN_FIELDS);
  const tag = (wireType: bigint): Buffer => {
    const bytes = varint(number * 8n + wireType);
    return random.chance(1, 8) ? padded(bytes) : bytes;
  };
  const parts = random.pick([
    [tag(0n), varint(random.pick([0n, 1n, 2n, -1n, 2n ** 32n]))],
    [tag(0n), padded(varint(1n))],
    [tag(1n), Buffer.alloc(8)],
    [tag(2n), varint(0n)],
    [tag(2n), varint(0n)],
    [tag(2n), varint(3n), lengthField(1, Buffer.from("b"))],
    [tag(3n), tag(0n), varint(1n), tag(4n)],
    [tag(5n), Buffer.alloc(4)],
  ]);
  return Buffer.concat(parts);
}

/** Returns the same varint with a redundant zero byte. */
function padded(bytes: Buffer): Buffer {
  return Buffer.from([...bytes.map((byte) => byte | 0x80), 0]);
}
