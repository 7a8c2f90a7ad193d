/**
 * Formats a request as one log line in protobuf text format. Keys are shown, but values are
 * replaced by their size. The input may be truncated if only a prefix of the request was kept.
 */

import { quoteBytes } from "@kvorum/base";
import { DecodeError, type FieldDescriptor, type MessageDescriptor, Reader } from "@kvorum/proto";

const CUT = "...";

export function requestText(descriptor: MessageDescriptor, bytes: Uint8Array): string {
  const parts: string[] = [];
  const reader = new Reader(bytes);
  try {
    while (reader.position < bytes.length) {
      const tag = reader.tag();
      const field = descriptor.fields.find(({ number }) => number === tag >>> 3);
      if (field === undefined || (tag & 7) === 2) {
        if ((tag & 7) !== 2) reader.skip(tag);
        else {
          const length = reader.uint32();
          const start = reader.position;
          const inner = bytes.subarray(start, start + length);
          if (field !== undefined) parts.push(innerText(field, inner, length));
          reader.position = start + length;
        }
      } else parts.push(`${field.name}:${scalarText(field, reader)}`);
    }
    if (reader.position > bytes.length) parts.push(CUT);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    parts.push(CUT);
  }
  return parts.join(" ");
}

function innerText(field: FieldDescriptor, bytes: Uint8Array, length: number): string {
  if (field.message !== null) return `${field.name}:<${requestText(field.message(), bytes)}>`;
  if (field.name === "value") return `value_size:${length}`;
  return `${field.name}:${quoteBytes(bytes)}`;
}

function scalarText(field: FieldDescriptor, reader: Reader): string {
  const value = reader.bigInt64();
  if (field.type === "bool") return String(value !== 0n);
  if (field.values === null) return String(value);
  const name = Object.entries(field.values).find(([, number]) => BigInt(number) === value)?.[0];
  return name ?? String(value);
}
