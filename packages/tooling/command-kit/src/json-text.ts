/**
 * JSON output that matches etcdctl, which runs Go's encoder on the protobuf structs. Fields appear
 * in declaration order and are omitted if empty. 64-bit integers are exact and unquoted, bytes are
 * base64, and enums are numbers. `<`, `>`, `&`, U+2028 and U+2029 are escaped (docs/spec/etcdctl.md
 * 8.3).
 */

import { bytesToUtf8 } from "@kvorum/base";
import { type FieldDescriptor, isLeftOut, type MessageDescriptor } from "@kvorum/proto";
import { Output } from "./output-buffer.ts";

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
  return `"${bytes.toBase64()}"`;
}

export interface JsonOptions {
  /** The 64-bit identifier fields to print as hexadecimal strings. */
  readonly hexFields?: ReadonlySet<string>;
}

const NO_OPTIONS: JsonOptions = {};

/** Formats a small message as a JSON object. */
export function jsonMessage(descriptor: MessageDescriptor, message: object): string {
  let json = "";
  const output = new Output((bytes) => (json += bytesToUtf8(bytes)));
  writeJson(output, descriptor, message);
  output.flush();
  return json;
}

/** Returns the JSON members of a message, for objects that embed the message. */
export function jsonMembers(descriptor: MessageDescriptor, message: object): string[] {
  const members = jsonMessage(descriptor, message).slice(1, -1);
  return members === "" ? [] : [members];
}

/** Prints a message as a JSON object. It may exceed the maximum length of a string. */
export function writeJson(
  output: Output,
  descriptor: MessageDescriptor,
  message: object,
  options: JsonOptions = NO_OPTIONS,
): void {
  const values = message as { readonly [name: string]: unknown };
  let opening = '{"';
  for (const field of descriptor.fields) {
    const value = values[field.local];
    if (isLeftOut(field, value)) continue;
    output.text(opening);
    opening = ',"';
    // Go encodes a oneof as a nested object under the oneof's name.
    if (field.oneof !== null) output.text(`${goName(field.oneof)}":{"`);
    output.text(field.name).text('":');
    if (field.repeated) writeList(output, field, value as Iterable<unknown>, options);
    else writeValue(output, field, value, options);
    if (field.oneof !== null) output.text("}");
  }
  output.text(opening === '{"' ? "{}" : "}");
}

/** @param items - at least one item. */
function writeList(
  output: Output,
  field: FieldDescriptor,
  items: Iterable<unknown>,
  options: JsonOptions,
): void {
  let separator = "[";
  for (const item of items) {
    writeValue(output.text(separator), field, item, options);
    separator = ",";
  }
  output.text("]");
}

function writeValue(
  output: Output,
  field: FieldDescriptor,
  value: unknown,
  options: JsonOptions,
): void {
  if (field.type === "message") writeJson(output, field.message!(), value as object, options);
  else if (field.type === "bytes")
    output
      .text('"')
      .base64(value as Uint8Array)
      .text('"');
  else if (field.type === "string") output.text(jsonString(value as string));
  else if (options.hexFields?.has(field.name)) output.text(`"${(value as bigint).toString(16)}"`);
  else output.text(String(value));
}

function goName(name: string): string {
  return name[0]!.toUpperCase() + name.slice(1);
}
