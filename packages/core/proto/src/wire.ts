/**
 * The protobuf wire format: a reader over bytes, and a writer into a buffer of known size.
 *
 * 64-bit integers have two representations. Opaque identifiers (cluster, member, lease, watch,
 * request) and the operands of transaction comparisons are bigints, which are exact over the whole
 * range. Counters (revision, term, index, version, sizes) are numbers. A counter beyond 2^53 is
 * rounded when read, but still compares greater than any value that a member can reach. Writing a
 * counter asserts that it is a safe integer.
 *
 * Varints longer than ten bytes, truncated fields, field number zero, wire types 6 and 7, and
 * malformed UTF-8 are errors. A known field with an unexpected wire type is skipped like an unknown
 * field.
 *
 * Bytes fields are views of the input, so a caller that retains one must copy it.
 */

import { assert, EMPTY_BYTES } from "@kvorum/base";
import { int64Size, writeBigInt, writeCounter, writePair } from "./varint.ts";

export { bigintSize, int64Size } from "./varint.ts";

/**
 * Thrown if the input is not a valid encoding of the message. Indicates a bad request, never a bug.
 */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
}

/** The input type of an encoder, in which every field is optional. */
export type Init<T> = T extends Uint8Array | bigint | number | string | boolean | null
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Init<Item>[]
    : { readonly [Key in keyof T]?: Init<T[Key]> | undefined };

export interface FieldDescriptor {
  readonly number: number;
  /** The field name in the .proto file. */
  readonly name: string;
  /** The property name in the TypeScript interface, which is also the JSON name. */
  readonly local: string;
  readonly type:
    | "message"
    | "enum"
    | "bytes"
    | "string"
    | "bool"
    | "int32"
    | "uint32"
    | "int64"
    | "uint64";
  readonly repeated: boolean;
  /** True if the field holds a bigint rather than a number. */
  readonly bigint: boolean;
  /** True if the field is null when absent. Otherwise, absent and zero are equivalent. */
  readonly presence: boolean;
  readonly oneof: string | null;
  readonly message: (() => MessageDescriptor) | null;
  /** For an enum field, maps value names to numbers. */
  readonly values: { readonly [name: string]: number } | null;
}

/**
 * Returns true if proto3's JSON and text formats omit the field because it is absent or has its
 * zero value.
 */
export function isLeftOut(field: FieldDescriptor, value: unknown): boolean {
  if (value === undefined || value === null) return true;
  if (field.repeated) return (value as readonly unknown[]).length === 0;
  if (field.presence) return false;
  switch (field.type) {
    case "bytes":
      return (value as Uint8Array).length === 0;
    case "string":
      return value === "";
    case "bool":
      return value === false;
    default:
      return value === 0 || value === 0n;
  }
}

/**
 * A field descriptor as it appears in generated code, which omits properties that are false or
 * null.
 */
type SparseField = Pick<FieldDescriptor, "number" | "name" | "local" | "type"> &
  Partial<FieldDescriptor>;

export class MessageDescriptor {
  /** Full name, such as `etcdserverpb.PutRequest`. */
  readonly name: string;
  readonly create: () => object;
  readonly decode: (bytes: Uint8Array) => object;
  readonly encode: (message: object) => Uint8Array;
  readonly #describeFields: () => readonly SparseField[];
  #fields: readonly FieldDescriptor[] | null = null;

  /**
   * @param describeFields - called on first use, because startup needs the fields of only a few
   *   messages
   */
  constructor(
    name: string,
    describeFields: () => readonly SparseField[],
    create: () => object,
    decode: (bytes: Uint8Array) => object,
    encode: (message: object) => Uint8Array,
  ) {
    this.name = name;
    this.#describeFields = describeFields;
    this.create = create;
    this.decode = decode;
    this.encode = encode;
  }

  /** The message's fields, in declaration order. */
  get fields(): readonly FieldDescriptor[] {
    this.#fields ??= this.#describeFields().map((field) => ({
      number: field.number,
      name: field.name,
      local: field.local,
      type: field.type,
      repeated: field.repeated ?? false,
      bigint: field.bigint ?? false,
      presence: field.presence ?? false,
      oneof: field.oneof ?? null,
      message: field.message ?? null,
      values: field.values ?? null,
    }));
    return this.#fields;
  }
}

export interface MethodDescriptor {
  /** The gRPC path, such as `/etcdserverpb.KV/Put`. */
  readonly path: string;
  readonly service: string;
  readonly method: string;
  readonly request: MessageDescriptor;
  readonly response: MessageDescriptor;
  readonly clientStreaming: boolean;
  readonly serverStreaming: boolean;
}

/**
 * Maximum message nesting depth, which bounds stack usage. Deeper messages are rejected. etcd
 * allows at most 128 nested transactions, which take 257 levels.
 */
export const MAX_MESSAGE_DEPTH = 300;
const TWO_32 = 0x1_0000_0000;

const strictUtf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const utf8Encoder = new TextEncoder();

export class Reader {
  position = 0;
  #bytes: Uint8Array;
  #end: number;
  #depth = 0;
  /** The low and high halves of the value that `varint` last read, each unsigned. */
  low = 0;
  high = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#end = bytes.length;
  }

  /** Starts reading `bytes[start, end)`, so that a hot path can reuse one reader. */
  reset(bytes: Uint8Array, start: number, end: number): void {
    this.#bytes = bytes;
    this.position = start;
    this.#end = end;
    this.#depth = 0;
  }

  tag(): number {
    const tag = this.uint32();
    if (tag < 8) throw new DecodeError("field number 0");
    return tag;
  }

  /** Reads a varint and returns its low 32 bits. */
  uint32(): number {
    const short = this.#short();
    if (short >= 0) return short;
    this.varint();
    return this.low;
  }

  int32(): number {
    return this.uint32() | 0;
  }

  bool(): boolean {
    this.varint();
    return this.low !== 0 || this.high !== 0;
  }

  /** Reads a signed counter. Values beyond 2^53 are rounded. */
  int64(): number {
    const short = this.#short();
    if (short >= 0) return short;
    this.varint();
    return (this.high | 0) * TWO_32 + this.low;
  }

  /** Reads an unsigned counter. Values beyond 2^53 are rounded. */
  uint64(): number {
    this.varint();
    return this.high * TWO_32 + this.low;
  }

  bigInt64(): bigint {
    this.varint();
    if (this.high === 0) return this.low === 0 ? 0n : BigInt(this.low);
    return (BigInt(this.high | 0) << 32n) | BigInt(this.low);
  }

  bigUint64(): bigint {
    this.varint();
    if (this.high === 0) return this.low === 0 ? 0n : BigInt(this.low);
    return (BigInt(this.high) << 32n) | BigInt(this.low);
  }

  bytes(): Uint8Array {
    const length = this.#length();
    if (length === 0) return EMPTY_BYTES;
    const start = this.position;
    this.position = start + length;
    return this.#bytes.subarray(start, start + length);
  }

  string(): string {
    const bytes = this.bytes();
    if (bytes.length === 0) return "";
    try {
      return strictUtf8.decode(bytes);
    } catch {
      throw new DecodeError("string field contains invalid UTF-8");
    }
  }

  /** Reads an embedded message into `message` using `read`. */
  nested<T>(read: (reader: Reader, end: number, message: T) => T, message: T): T {
    const length = this.#length();
    if (++this.#depth > MAX_MESSAGE_DEPTH) throw new DecodeError("message nested too deeply");
    const outerEnd = this.#end;
    this.#end = this.position + length;
    const result = read(this, this.#end, message);
    this.#end = outerEnd;
    this.#depth--;
    return result;
  }

  /** Reads the length of a packed list or another delimited field, and returns its end offset. */
  packedEnd(): number {
    const length = this.#length();
    return this.position + length;
  }

  /** Checks that the message ended exactly at `end`, and returns the message. */
  finished<T>(end: number, message: T): T {
    if (this.position !== end) throw new DecodeError("field runs past the end of its message");
    return message;
  }

  /** Skips the value of an unknown field. */
  skip(tag: number): void {
    switch (tag & 7) {
      case 0:
        this.varint();
        break;
      case 1:
        this.#advance(8);
        break;
      case 2:
        this.#advance(this.#length());
        break;
      case 3:
        this.#skipGroup(tag >>> 3);
        break;
      case 5:
        this.#advance(4);
        break;
      default:
        throw new DecodeError(`wire type ${tag & 7}`);
    }
  }

  #skipGroup(field: number): void {
    if (++this.#depth > MAX_MESSAGE_DEPTH) throw new DecodeError("message nested too deeply");
    for (;;) {
      const tag = this.tag();
      if ((tag & 7) === 4) {
        if (tag >>> 3 !== field) throw new DecodeError("mismatched end of group");
        break;
      }
      this.skip(tag);
    }
    this.#depth--;
  }

  #advance(count: number): void {
    if (count > this.#end - this.position) throw new DecodeError("unexpected end of message");
    this.position += count;
  }

  /** Reads a length prefix, and checks that as many bytes follow. */
  #length(): number {
    const length = this.int64();
    if (length < 0 || length > this.#end - this.position) {
      throw new DecodeError("unexpected end of message");
    }
    return length;
  }

  /**
   * Reads a varint of up to four bytes, which needs only small-integer arithmetic. If the varint is
   * longer or truncated, consumes nothing and returns -1.
   */
  #short(): number {
    const bytes = this.#bytes;
    let position = this.position;
    let value = 0;
    for (let shift = 0; shift < 28 && position < this.#end; shift += 7) {
      const byte = bytes[position++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.position = position;
        return value;
      }
    }
    return -1;
  }

  /** Reads a 64-bit varint into `low` and `high`, without allocating a bigint. */
  varint(): void {
    const bytes = this.#bytes;
    const end = this.#end;
    let position = this.position;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (position >= end) throw new DecodeError("unexpected end of message");
      const byte = bytes[position++]!;
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else {
        if (shift === 63 && byte > 1) throw new DecodeError("varint overflows 64 bits");
        high |= bits << (shift - 32);
      }
      if (byte < 0x80) {
        this.position = position;
        this.low = low >>> 0;
        this.high = high >>> 0;
        return;
      }
    }
    throw new DecodeError("varint overflows 64 bits");
  }
}

export class Writer {
  position = 0;
  readonly buffer: Uint8Array;

  /** @param sizeBytes - the exact number of bytes that will be written */
  constructor(sizeBytes: number) {
    this.buffer = new Uint8Array(sizeBytes);
  }

  finish(): Uint8Array {
    assert(this.position === this.buffer.length, "encoded size differs from the computed one");
    return this.buffer;
  }

  byte(value: number): void {
    this.buffer[this.position++] = value;
  }

  uint32(value: number): void {
    this.position = writeCounter(this.buffer, this.position, value);
  }

  /** Writes a counter or an int32. Negative numbers take ten bytes. */
  int64(value: number): void {
    if (value >= 0 && value < TWO_32) {
      this.uint32(value);
      return;
    }
    assert(Number.isSafeInteger(value), `counter ${value} is not a safe integer`);
    this.position = writePair(this.buffer, this.position, value, Math.floor(value / TWO_32));
  }

  bigInt(value: bigint): void {
    this.position = writeBigInt(this.buffer, this.position, value);
  }

  bytes(value: Uint8Array): void {
    // Without this check, a string would silently be written as a run of zero bytes of the same
    // length.
    if (typeof value === "string") throw new TypeError("expected bytes, got a string");
    this.uint32(value.length);
    this.buffer.set(value, this.position);
    this.position += value.length;
  }

  string(value: string): void {
    const bytes = utf8Encoder.encode(value);
    this.bytes(bytes);
  }
}

/** Returns the encoded size of a length prefix plus `length` bytes. */
export function lengthDelimited(length: number): number {
  return int64Size(length) + length;
}

export function utf8Length(text: string): number {
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < 0x80) length += 1;
    else if (code < 0x800) length += 2;
    else if (code >= 0xd800 && code < 0xdc00 && (text.charCodeAt(i + 1) & 0xfc00) === 0xdc00) {
      length += 4;
      i++;
    } else length += 3;
  }
  return length;
}
