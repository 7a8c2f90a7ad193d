/**
 * Converts JSON to protobuf using the proto3 JSON mapping with the options of etcd's gateway.
 * docs/spec/http.md 5.
 *
 * JSON is transcoded directly to protobuf bytes without intermediate objects, so 64-bit integers
 * stay exact, and unknown fields of any depth or number cost only their bytes. Fields are written
 * in input order, and zero values are omitted if absence means the same. The input must already
 * have passed JsonScanner. Semantic errors use the messages of Go's mapper, with 1-based line and
 * column. Unlike that mapper, this one rejects a misspelled field or enum name, whose loss would
 * change the request.
 */

import { isUtf8 } from "node:buffer";
import { assert, bytesToLatin1 } from "@kvorum/base";
import { type FieldDescriptor, MAX_MESSAGE_DEPTH, type MessageDescriptor } from "@kvorum/proto";
import { misspellingsOf } from "../config/ineffective-settings.ts";
import { decodeBase64 } from "./base64.ts";
import { ProtoBuilder } from "./proto-builder.ts";

/** Thrown if the input is valid JSON but does not match the expected message type. */
export class JsonMappingError extends Error {
  override readonly name = "JsonMappingError";
}

/** Maximum bytes of a raw value shown in an error message. */
const MAX_SHOWN_BYTES = 256;
/** Upper bound on the length of a field name. Longer keys are skipped without being decoded. */
const MAX_NAME_BYTES = 64;
/**
 * For strings up to this length, a JavaScript loop finds the closing quote as fast as a native
 * search.
 */
const SHORT_STRING_BYTES = 64;
/** How many unknown fields of a request are checked for misspellings. The others are only skipped. */
const MAX_CHECKED_NAMES = 256;
/** These values mean the same as an absent field. */
const ZERO_VALUE = /^(null|false|0|"0?"|\[\s*]|\{\s*})$/;
const MAX_INITIAL_BYTES = 64 * 1024;

interface FieldPlan {
  readonly field: FieldDescriptor;
  readonly position: number;
}

interface MessagePlan {
  /** The message's fields, indexed by both proto name and JSON name. */
  readonly fields: ReadonlyMap<string, FieldPlan>;
  /**
   * Lookup table that holds 1 for each byte value that starts a field name. It allows most unknown
   * keys to be skipped without decoding.
   */
  readonly firstBytes: Uint8Array;
  readonly fieldsCount: number;
  /** Returns the field name of which an unknown key is a misspelling, or null. */
  readonly meantBy: (key: string) => string | null;
}

const plans = new WeakMap<MessageDescriptor, MessagePlan>();

function planOf(descriptor: MessageDescriptor): MessagePlan {
  const known = plans.get(descriptor);
  if (known !== undefined) return known;
  const fields = new Map<string, FieldPlan>();
  descriptor.fields.forEach((field, position) => {
    fields.set(field.name, { field, position });
    fields.set(field.local, { field, position });
  });
  const firstBytes = new Uint8Array(256);
  for (const name of fields.keys()) firstBytes[name.charCodeAt(0)] = 1;
  const meantBy = misspellingsOf(descriptor.fields.map(({ name }) => name));
  const plan = { fields, firstBytes, fieldsCount: descriptor.fields.length, meantBy };
  plans.set(descriptor, plan);
  return plan;
}

/**
 * Converts JSON text to an encoded protobuf message.
 * @param text - one syntactically valid JSON value, optionally surrounded by whitespace
 * @throws JsonMappingError
 */
export function jsonToProto(descriptor: MessageDescriptor, text: Uint8Array): Uint8Array {
  const decoder = new Decoder(text);
  decoder.message(descriptor);
  return decoder.output.bytes;
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;

class Decoder {
  readonly output: ProtoBuilder;
  readonly #text: Buffer;
  #position = 0;
  #depth = 0;
  #checkedCount = 0;
  /** Whether the last string token contained escapes. */
  #hasEscapes = false;

  constructor(text: Uint8Array) {
    // A message is seldom larger than its JSON, which may however be mostly unknown fields.
    this.output = new ProtoBuilder(Math.min(text.length, MAX_INITIAL_BYTES));
    this.#text = Buffer.from(text.buffer, text.byteOffset, text.length);
  }

  /** Reads an object and writes its fields. */
  message(descriptor: MessageDescriptor): void {
    const start = this.#skipBlanks();
    if (this.#text[start] !== OPEN_OBJECT) throw this.#unexpectedToken();
    if (++this.#depth > MAX_MESSAGE_DEPTH) {
      throw this.#mistake(start, "exceeded max recursion depth");
    }
    const plan = planOf(descriptor);
    const seen = new Uint8Array(plan.fieldsCount);
    let oneofs: string[] | null = null;
    let misspelled: { start: number; meant: FieldPlan }[] | null = null;
    this.#position++;
    for (;;) {
      const keyStart = this.#skipBlanks();
      const byte = this.#text[keyStart]!;
      if (byte === CLOSE_OBJECT) break;
      if (byte === COMMA) {
        this.#position++;
        continue;
      }
      const known = plan.fields.get(this.#key(plan.firstBytes));
      this.#skipBlanks();
      this.#position++;
      const valueStart = this.#skipBlanks();
      if (known === undefined) {
        const meant = this.#skipUnknown(plan, keyStart, valueStart);
        if (meant !== null) (misspelled ??= []).push({ start: keyStart, meant });
        continue;
      }
      const { field, position } = known;
      if (seen[position] === 1) {
        throw this.#mistake(keyStart, `duplicate field ${this.#tokenAt(keyStart)}`);
      }
      seen[position] = 1;
      // A null leaves the field unset but still counts for duplicate detection.
      if (this.#text[valueStart] === 0x6e) {
        this.#skipValue();
        continue;
      }
      if (field.oneof !== null) {
        oneofs ??= [];
        if (oneofs.includes(field.oneof)) {
          throw this.#mistake(
            keyStart,
            `error parsing ${this.#tokenAt(keyStart)}, oneof ${descriptor.name}.${field.oneof} is already set`,
          );
        }
        oneofs.push(field.oneof);
      }
      if (field.repeated) this.#list(field);
      else this.#single(field, field.presence);
    }
    // Some clients send a field under two spellings.
    const lost = misspelled?.find(({ meant }) => seen[meant.position] === 0);
    if (lost !== undefined) {
      const name = this.#tokenAt(lost.start);
      throw this.#mistake(
        lost.start,
        `unknown field ${name}; did you mean "${lost.meant.field.name}"?`,
      );
    }
    this.#position++;
    this.#depth--;
  }

  /** Skips the value of an unknown key. Returns the field that the key misspells, if the value matters. */
  #skipUnknown(plan: MessagePlan, keyStart: number, valueStart: number): FieldPlan | null {
    const end = this.#skipValue();
    if (this.#checkedCount++ >= MAX_CHECKED_NAMES) return null;
    if (end - valueStart <= SHORT_STRING_BYTES && ZERO_VALUE.test(this.#slice(valueStart, end)))
      return null;
    const meant = plan.meantBy(this.#tokenAt(keyStart).slice(1, -1));
    this.#position = end;
    return meant === null ? null : plan.fields.get(meant)!;
  }

  #list(field: FieldDescriptor): void {
    const start = this.#skipBlanks();
    if (this.#text[start] !== OPEN_ARRAY) throw this.#unexpectedToken();
    this.#position++;
    const isPacked = field.type !== "message" && field.type !== "bytes" && field.type !== "string";
    let mark = -1;
    for (;;) {
      const byte = this.#text[this.#skipBlanks()]!;
      if (byte === CLOSE_ARRAY) break;
      if (byte === COMMA) {
        this.#position++;
        continue;
      }
      if (!isPacked) {
        this.#single(field, true);
        continue;
      }
      if (mark < 0) {
        this.output.tag(field.number, 2);
        mark = this.output.openLength();
      }
      this.output.bigint(this.#number(field));
    }
    if (mark >= 0) this.output.closeLength(mark);
    this.#position++;
  }

  /**
   * Writes one value with its tag.
   * @param isShown - write the value even if it is zero
   */
  #single(field: FieldDescriptor, isShown: boolean): void {
    switch (field.type) {
      case "message": {
        if (this.#text[this.#skipBlanks()] !== OPEN_OBJECT) throw this.#unexpectedToken();
        this.output.tag(field.number, 2);
        const mark = this.output.openLength();
        assert(field.message !== null, `message field ${field.name} has no descriptor`);
        this.message(field.message());
        this.output.closeLength(mark);
        break;
      }
      case "bytes":
        this.#delimited(field, this.#bytes(field), isShown);
        break;
      case "string":
        this.#delimited(field, this.#string(field), isShown);
        break;
      default: {
        const value = this.#number(field);
        if (value === 0n && !isShown) break;
        this.output.tag(field.number, 0);
        this.output.bigint(value);
      }
    }
  }

  #delimited(field: FieldDescriptor, value: Uint8Array, isShown: boolean): void {
    if (value.length === 0 && !isShown) return;
    this.output.tag(field.number, 2);
    this.output.lengthDelimited(value);
  }

  /** Reads a boolean, integer or enum. */
  #number(field: FieldDescriptor): bigint {
    const start = this.#skipBlanks();
    const first = this.#text[start]!;
    const end = this.#skipValue();
    if (field.type === "bool") {
      if (first === 0x74) return 1n;
      if (first === 0x66) return 0n;
      throw this.#invalidValue(field, start);
    }
    const isText = first === QUOTE;
    if (field.type === "enum") {
      if (isText) {
        const name = this.#decodeString(start, end);
        if (name === null) throw this.#badString(start);
        const values = field.values!;
        if (Object.hasOwn(values, name)) return BigInt(values[name]!);
        // etcd ignores these names, which has the intended result unless they are in a list.
        if (!field.repeated && (name === "" || values[name.toUpperCase()] === 0)) return 0n;
        throw this.#mistake(
          start,
          `${field.name} must be one of ${Object.keys(values).join(", ")}`,
        );
      }
      const value = isNumberStart(first) ? parseInteger(this.#slice(start, end)) : null;
      if (value === null || value !== BigInt.asIntN(32, value)) {
        throw this.#invalidValue(field, start);
      }
      return value;
    }
    let digits: string | null = null;
    if (isText) digits = this.#decodeString(start, end);
    else if (isNumberStart(first)) digits = this.#slice(start, end);
    const value = digits === null ? null : parseInteger(digits);
    if (value === null || !isInRange(value, field.type)) throw this.#invalidValue(field, start);
    return value;
  }

  #bytes(field: FieldDescriptor): Uint8Array {
    const start = this.#skipBlanks();
    if (this.#text[start] !== QUOTE) throw this.#invalidValue(field, start);
    const end = this.#skipValue();
    let text: Uint8Array = this.#text.subarray(start + 1, end - 1);
    if (this.#hasEscapes) {
      const plain = this.#decodeString(start, end);
      if (plain === null) throw this.#badString(start);
      text = Buffer.from(plain, "utf8");
    }
    const bytes = decodeBase64(text);
    if (bytes === null) throw this.#invalidValue(field, start);
    return bytes;
  }

  #string(field: FieldDescriptor): Uint8Array {
    const start = this.#skipBlanks();
    if (this.#text[start] !== QUOTE) throw this.#invalidValue(field, start);
    const end = this.#skipValue();
    if (!this.#hasEscapes) {
      const bytes = this.#text.subarray(start + 1, end - 1);
      if (!isUtf8(bytes)) throw this.#badString(start);
      return bytes;
    }
    const plain = this.#decodeString(start, end);
    if (plain === null) throw this.#badString(start);
    return Buffer.from(plain, "utf8");
  }

  /**
   * Reads the key at the current position, without quotes. Returns "" for a key that cannot be a
   * field name.
   */
  #key(firstBytes: Uint8Array): string {
    const start = this.#position;
    const end = this.#skipValue();
    if (!this.#hasEscapes) {
      if (firstBytes[this.#text[start + 1]!] === 0) return "";
      return end - start - 2 > MAX_NAME_BYTES ? "" : bytesToLatin1(this.#text, start + 1, end - 1);
    }
    return end - start > 6 * MAX_NAME_BYTES ? "" : (this.#decodeString(start, end) ?? "");
  }

  /** Decodes a string token. Returns null for invalid UTF-8 or a lone surrogate. */
  #decodeString(start: number, end: number): string | null {
    const raw = this.#text.subarray(start, end);
    if (!isUtf8(raw)) return null;
    const text = JSON.parse(raw.toString("utf8")) as string;
    return /\p{Surrogate}/u.test(text) ? null : text;
  }

  #slice(start: number, end: number): string {
    return bytesToLatin1(this.#text, start, end);
  }

  /** Skips whitespace and returns the new position. */
  #skipBlanks(): number {
    const text = this.#text;
    let position = this.#position;
    for (;;) {
      const byte = text[position];
      if (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) break;
      position++;
    }
    this.#position = position;
    return position;
  }

  /** Skips the value at the current position and returns its end offset. */
  #skipValue(): number {
    const text = this.#text;
    let position = this.#position;
    this.#hasEscapes = false;
    const first = text[position]!;
    if (first === QUOTE) {
      position = this.#skipString(position);
    } else if (first === OPEN_OBJECT || first === OPEN_ARRAY) {
      let depth = 0;
      do {
        const byte = text[position]!;
        if (byte === QUOTE) {
          position = this.#skipString(position);
          continue;
        }
        if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) depth++;
        else if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) depth--;
        position++;
      } while (depth > 0);
    } else {
      while (position < text.length && isScalarByte(text[position]!)) position++;
    }
    this.#position = position;
    return position;
  }

  /** Returns the offset after the closing quote of the string at `start`. */
  #skipString(start: number): number {
    const text = this.#text;
    let position = start + 1;
    let shortEnd = position + SHORT_STRING_BYTES;
    for (;;) {
      if (position >= shortEnd) {
        // Use the native search only once. Otherwise, the rest of the string would be rescanned
        // after every escape.
        shortEnd = Number.POSITIVE_INFINITY;
        position = this.#skipPlain(position);
      }
      const byte = text[position]!;
      if (byte === QUOTE) return position + 1;
      if (byte === BACKSLASH) {
        this.#hasEscapes = true;
        position++;
      }
      position++;
    }
  }

  /**
   * Finds the end of the string or its first escape. Uses native search because a value may be
   * megabytes long.
   */
  #skipPlain(start: number): number {
    const end = this.#text.indexOf(QUOTE, start);
    const backslash = this.#text.subarray(start, end).indexOf(BACKSLASH);
    return backslash < 0 ? end : start + backslash;
  }

  #invalidValue(field: FieldDescriptor, start: number): JsonMappingError {
    const shown = this.#tokenAt(start);
    return this.#mistake(start, `invalid value for ${field.type} field ${field.local}: ${shown}`);
  }

  #badString(start: number): JsonMappingError {
    return new JsonMappingError(
      `proto: syntax error (${this.#place(start)}): invalid UTF-8 in string`,
    );
  }

  #unexpectedToken(): JsonMappingError {
    const start = this.#position;
    return new JsonMappingError(
      `proto: syntax error (${this.#place(start)}): unexpected token ${this.#tokenAt(start)}`,
    );
  }

  #mistake(start: number, message: string): JsonMappingError {
    return new JsonMappingError(`proto: (${this.#place(start)}): ${message}`);
  }

  /** Returns the raw token at `start`, truncated for use in an error message. */
  #tokenAt(start: number): string {
    const first = this.#text[start]!;
    if (first === OPEN_OBJECT) return "{";
    if (first === OPEN_ARRAY) return "[";
    this.#position = start;
    const end = this.#skipValue();
    if (end - start <= MAX_SHOWN_BYTES) return this.#text.toString("utf8", start, end);
    return `${this.#text.toString("utf8", start, start + MAX_SHOWN_BYTES)}...`;
  }

  #place(start: number): string {
    let line = 1;
    let column = 1;
    for (let i = 0; i < start; i++) {
      const byte = this.#text[i]!;
      if (byte === 0x0a) {
        line++;
        column = 1;
      } else if ((byte & 0xc0) !== 0x80) column++; // Count only the first byte of each UTF-8 character.
    }
    return `line ${line}:${column}`;
  }
}

function isScalarByte(byte: number): boolean {
  return byte > 0x20 && byte !== COMMA && byte !== CLOSE_OBJECT && byte !== CLOSE_ARRAY;
}

function isNumberStart(byte: number): boolean {
  return byte === 0x2d || (byte >= 0x30 && byte <= 0x39);
}

const numberPattern = /^(-?)(0|[1-9][0-9]*)(?:\.([0-9]+))?(?:[eE]([+-]?[0-9]+))?$/;
/** Decimal digits of the largest 64-bit integer. */
const MAX_DIGITS = 20;

/**
 * Parses a JSON number in any notation as an integer. Returns null if the text is not an integer.
 */
export function parseInteger(text: string): bigint | null {
  const match = numberPattern.exec(text);
  if (match === null) return null;
  const whole = match[2]!;
  const digits = `${whole}${match[3] ?? ""}`;
  const significant = trimZeros(digits);
  if (significant.length === 0) return 0n;
  const exponentText = match[4] ?? "0";
  // With a very long exponent, the value is either out of range or not an integer.
  const exponent = exponentText.length > 12 ? Number.NaN : Number(exponentText);
  const zeros = whole.length + exponent - significant.end;
  if (!(zeros >= 0) || significant.length + zeros > MAX_DIGITS) return null;
  const value = BigInt(digits.slice(significant.start, significant.end) + "0".repeat(zeros));
  return match[1] === "-" ? -value : value;
}

/** Returns the range of `digits` without leading and trailing zeros. */
function trimZeros(digits: string): { start: number; end: number; length: number } {
  let start = 0;
  let end = digits.length;
  while (start < end && digits.charCodeAt(start) === 0x30) start++;
  while (end > start && digits.charCodeAt(end - 1) === 0x30) end--;
  return { start, end, length: end - start };
}

function isInRange(value: bigint, type: FieldDescriptor["type"]): boolean {
  switch (type) {
    case "int32":
      return value === BigInt.asIntN(32, value);
    case "uint32":
      return value === BigInt.asUintN(32, value);
    case "int64":
      return value === BigInt.asIntN(64, value);
    default:
      return value === BigInt.asUintN(64, value);
  }
}
