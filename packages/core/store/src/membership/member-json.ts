/**
 * JSON encoding of members, used in bucket `members` and in the context of a ConfChange. The bytes
 * match those of a Go member. docs/spec/disk-format.md 6.2; docs/spec/apply.md 4.1.
 *
 *   { "id", "peerURLs" (null if empty), "isLearner", "name", "clientURLs", "isPromote" }
 *
 * Fields appear in this order. The last four are omitted if false or empty.
 */

import { bytesToUtf8, jsonString, jsonStrings, utf8ToBytes } from "@kvorum/base";
import { JsonError, type JsonObject, type JsonValue, parseJson } from "../json-text.ts";

/** A cluster member. Immutable: each change creates a new object. */
export interface Member {
  readonly id: bigint;
  /** Empty until the member has started and published its attributes. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Empty until the member has started and published its attributes. */
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/** The context of a ConfChange that adds, promotes or updates a member. */
export interface ConfChangeContext {
  readonly member: Member;
  /**
   * For AddNode, whether the change promotes a learner to a voter. A promotion uses only the
   * member's id.
   */
  readonly isPromote: boolean;
}

/**
 * Formats an id as lower-case hexadecimal without leading zeros, as used in bucket keys, paths,
 * headers and logs.
 */
export function memberIdText(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** The inverse of memberIdText. Returns undefined for invalid input. */
export function parseMemberId(text: string): bigint | undefined {
  return /^[0-9a-f]{1,16}$/.test(text) ? BigInt(`0x${text}`) : undefined;
}

export function encodeMember(member: Member): Uint8Array {
  return utf8ToBytes(`${memberFields(member)}}`);
}

export function encodeConfChangeContext(context: ConfChangeContext): Uint8Array {
  return utf8ToBytes(
    `${memberFields(context.member)}${context.isPromote ? ',"isPromote":true' : ""}}`,
  );
}

/**
 * Decodes a member. Missing or null fields are treated as empty.
 * @throws JsonError.
 */
export function decodeMember(bytes: Uint8Array): Member {
  return memberOf(objectOf(parseJson(bytesToUtf8(bytes)), "member"));
}

/** @throws JsonError. */
export function decodeConfChangeContext(bytes: Uint8Array): ConfChangeContext {
  const object = objectOf(parseJson(bytesToUtf8(bytes)), "configuration change");
  return { member: memberOf(object), isPromote: booleanOf(object, "isPromote") };
}

/**
 * Returns `{"peerURLs":[...]}` or `{"peerURLs":[...],"isLearner":true}`, which is used as a node of
 * the snapshot tree.
 */
export function raftAttributesText(member: Member): string {
  return `{${raftAttributeFields(member)}}`;
}

/**
 * Returns `{"name":...,"clientURLs":[...]}`, which is used as a node of the snapshot tree and as
 * the value of a v2 entry.
 */
export function attributesText(member: Member): string {
  return `{${attributeFields(member)}}`;
}

/**
 * Decodes the output of attributesText, raftAttributesText, or both combined in one object.
 * @throws JsonError.
 */
export function decodeAttributes(text: string): Omit<Member, "id"> {
  const { id: _, ...attributes } = memberOf(objectOf(parseJson(text), "member attributes"));
  return attributes;
}

function memberFields(member: Member): string {
  const attributes = attributeFields(member);
  const raftAttributes = raftAttributeFields(member);
  const id = BigInt.asUintN(64, member.id);
  return `{"id":${id},${raftAttributes}${attributes === "" ? "" : `,${attributes}`}`;
}

function raftAttributeFields(member: Member): string {
  const peerUrls = member.peerUrls.length === 0 ? "null" : jsonStrings(member.peerUrls);
  return `"peerURLs":${peerUrls}${member.isLearner ? ',"isLearner":true' : ""}`;
}

function attributeFields(member: Member): string {
  const fields: string[] = [];
  if (member.name !== "") fields.push(`"name":${jsonString(member.name)}`);
  if (member.clientUrls.length > 0) fields.push(`"clientURLs":${jsonStrings(member.clientUrls)}`);
  return fields.join(",");
}

function memberOf(object: JsonObject): Member {
  const id = object["id"] ?? 0n;
  if (typeof id !== "bigint" || id < 0n || id >= 1n << 64n)
    throw new JsonError("id is not a uint64");
  const name = object["name"] ?? "";
  if (typeof name !== "string") throw new JsonError("name is not a string");
  return {
    id,
    name,
    peerUrls: stringsOf(object, "peerURLs"),
    clientUrls: stringsOf(object, "clientURLs"),
    isLearner: booleanOf(object, "isLearner"),
  };
}

export function objectOf(value: JsonValue, what: string): JsonObject {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new JsonError(`${what} is not an object`);
  }
  return value;
}

function stringsOf(object: JsonObject, name: string): readonly string[] {
  const list = object[name] ?? [];
  if (!Array.isArray(list)) throw new JsonError(`${name} is not an array`);
  return list.map((item) => {
    if (typeof item !== "string") throw new JsonError(`${name} must contain only strings`);
    return item;
  });
}

function booleanOf(object: JsonObject, name: string): boolean {
  const value = object[name] ?? false;
  if (typeof value !== "boolean") throw new JsonError(`${name} is not a boolean`);
  return value;
}
