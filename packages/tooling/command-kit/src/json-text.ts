/**
 * JSON output that matches etcdctl, which runs Go's encoder on the protobuf structs. Fields appear
 * in declaration order and are omitted if empty. 64-bit integers are exact and unquoted, bytes are
 * base64, and enums are numbers. `<`, `>`, `&`, U+2028 and U+2029 are escaped (docs/spec/etcdctl.md
 * 8.3).
 */

import { type FieldDescriptor, isLeftOut, type MessageDescriptor } from "@kvorum/proto";

// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON escapes them
const ESCAPED = /["\\\u0000-\u001f<>&\u2028\u2029\ud800-\udfff]/gu;
const SHORT_ESCAPES: { readonly [character: string]: string } = {
  '"': '\\"',
  "\\": "\\\\",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
};

export function jsonString(text: string): string {
  return `"${text.replace(ESCAPED, (character) => {
    const short = SHORT_ESCAPES[character];
    if (short !== undefined) return short;
    const code = character.charCodeAt(0);
    // Lone surrogates become the replacement character, as invalid text does in Go.
    return `\\u${(code >= 0xd800 && code < 0xe000 ? 0xfffd : code).toString(16).padStart(4, "0")}`;
  })}"`;
}

export function jsonBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return `"${buffer.toString("base64")}"`;
}

export interface JsonOptions {
  /** The 64-bit identifier fields to print as hexadecimal strings. */
  readonly hexFields?: ReadonlySet<string>;
}

const NO_OPTIONS: JsonOptions = {};

/** Formats a message as a JSON object. */
export function jsonMessage(
  descriptor: MessageDescriptor,
  message: object,
  options: JsonOptions = NO_OPTIONS,
): string {
  const members = jsonMembers(descriptor, message, options);
  return `{${members.join(",")}}`;
}

/**
 * Like jsonMessage(), but returns the JSON in chunks, because a JavaScript string is limited to
 * half a gigabyte.
 */
export function jsonChunks(
  descriptor: MessageDescriptor,
  message: object,
  options: JsonOptions = NO_OPTIONS,
): string[] {
  const chunks: string[] = [];
  for (const member of membersInChunks(descriptor, message, options)) {
    chunks.push(chunks.length === 0 ? "{" : ",");
    for (const chunk of member) chunks.push(chunk);
  }
  if (chunks.length === 0) chunks.push("{");
  chunks.push("}");
  return chunks;
}

/** Returns the JSON members of a message, for objects that embed the message. */
export function jsonMembers(
  descriptor: MessageDescriptor,
  message: object,
  options: JsonOptions = NO_OPTIONS,
): string[] {
  return membersInChunks(descriptor, message, options).map((chunks) => chunks.join(""));
}

/** Returns the chunks of each JSON member. A repeated field has one chunk per item. */
function membersInChunks(
  descriptor: MessageDescriptor,
  message: object,
  options: JsonOptions,
): string[][] {
  const members: string[][] = [];
  const values = message as { readonly [name: string]: unknown };
  for (const field of descriptor.fields) {
    const value = values[field.local];
    if (isLeftOut(field, value)) continue;
    const name = `${jsonString(field.name)}:`;
    if (field.repeated) {
      const chunks = [`${name}[`];
      for (const item of value as readonly unknown[]) {
        chunks.push(`${chunks.length === 1 ? "" : ","}${jsonValue(field, item, options)}`);
      }
      chunks.push("]");
      members.push(chunks);
      continue;
    }
    const member = name + jsonValue(field, value, options);
    // Go encodes a oneof as a nested object under the oneof's name.
    members.push([field.oneof === null ? member : `"${goName(field.oneof)}":{${member}}`]);
  }
  return members;
}

function jsonValue(field: FieldDescriptor, value: unknown, options: JsonOptions): string {
  switch (field.type) {
    case "message":
      return jsonMessage(field.message!(), value as object, options);
    case "bytes":
      return jsonBytes(value as Uint8Array);
    case "string":
      return jsonString(value as string);
    default:
      if (options.hexFields?.has(field.name)) return `"${(value as bigint).toString(16)}"`;
      return String(value);
  }
}

function goName(name: string): string {
  return name[0]!.toUpperCase() + name.slice(1);
}
