/**
 * Converts an encoded protobuf message to JSON in the format of etcd's gateway: proto field names,
 * declaration order, zero values omitted, 64-bit integers as strings, enums by name, bytes as
 * padded base64, and no whitespace. docs/spec/http.md 6.
 */

import { assert } from "@kvorum/base";
import { type FieldDescriptor, isLeftOut, type MessageDescriptor } from "@kvorum/proto";

/** The message as JSON text, on one line. */
export function protoToJson(descriptor: MessageDescriptor, bytes: Uint8Array): string {
  return messageToJson(descriptor, descriptor.decode(bytes));
}

/**
 * Escapes `<`, `>`, `&` and Unicode line separators in JSON text, for the lines of a streaming
 * response.
 */
export function escapeForStream(json: string): string {
  return needsEscape.test(json) ? json.replace(allEscaped, escapeChar) : json;
}

const needsEscape = /[<>&\u2028\u2029]/;
const allEscaped = /[<>&\u2028\u2029]/g;

function escapeChar(char: string): string {
  return `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

function messageToJson(descriptor: MessageDescriptor, message: object): string {
  const values = message as { readonly [local: string]: unknown };
  let text = "";
  for (const { field, first, later } of membersOf(descriptor)) {
    const value = values[field.local];
    if (!isLeftOut(field, value))
      text += (text === "" ? first : later) + contentToJson(field, value);
  }
  return text === "" ? "{}" : `${text}}`;
}

/** A field, with the text before its value as the first member of an object and as a later one. */
interface Member {
  readonly field: FieldDescriptor;
  readonly first: string;
  readonly later: string;
}

const members = new Map<MessageDescriptor, readonly Member[]>();

function membersOf(descriptor: MessageDescriptor): readonly Member[] {
  return (
    members.get(descriptor) ?? members.getOrInsert(descriptor, descriptor.fields.map(toMember))
  );
}

function toMember(field: FieldDescriptor): Member {
  return {
    field,
    first: ['{"', field.name, '":'].join(""),
    later: [',"', field.name, '":'].join(""),
  };
}

/**
 * Converts one field of a decoded message to a JSON object member, such as `"count":"3"`. Returns
 * an empty string if the field is absent.
 */
export function fieldToJson(field: FieldDescriptor, message: object): string {
  const value = (message as { readonly [local: string]: unknown })[field.local];
  return isLeftOut(field, value) ? "" : `"${field.name}":${contentToJson(field, value)}`;
}

function contentToJson(field: FieldDescriptor, value: unknown): string {
  return field.repeated
    ? listToJson(field, value as readonly unknown[])
    : valueToJson(field, value);
}

function listToJson(field: FieldDescriptor, list: readonly unknown[]): string {
  let text = "[";
  for (let i = 0; i < list.length; i++) {
    if (i > 0) text += ",";
    text += valueToJson(field, list[i]);
  }
  return `${text}]`;
}

function valueToJson(field: FieldDescriptor, value: unknown): string {
  switch (field.type) {
    case "message":
      assert(field.message !== null, `message field ${field.name} has no descriptor`);
      return messageToJson(field.message(), value as object);
    case "bytes":
      return `"${(value as Uint8Array).toBase64()}"`;
    case "string":
      return JSON.stringify(value);
    case "enum":
      return enumToJson(field, value as number);
    case "int64":
    case "uint64":
      return `"${String(value)}"`;
    case "bool":
    case "int32":
    case "uint32":
      return String(value);
  }
}

/** Converts one encoded element of a repeated message or bytes field to JSON. */
export function elementToJson(field: FieldDescriptor, content: Uint8Array): string {
  return field.type === "message"
    ? protoToJson(field.message!(), content)
    : valueToJson(field, content);
}

function enumToJson(field: FieldDescriptor, value: number): string {
  const values = field.values!;
  for (const name in values) {
    if (values[name] === value) return `"${name}"`;
  }
  return String(value);
}
