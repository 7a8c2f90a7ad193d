/**
 * JSON of a message that comes in parts, each turned into text as it comes, so that neither the
 * message nor its text lies in memory whole, and in pieces, so that no value holds up the event loop,
 * however long it is. For messages whose fields are declared, and encoded, in the order of their
 * numbers, as large answers are.
 */

import { assert, concatBytes, EMPTY_BYTES } from "@kvorum/base";
import type { FieldDescriptor, MessageDescriptor } from "@kvorum/proto";
import { elementToJson, encodeBase64, fieldToJson } from "./proto-to-json.ts";

const LENGTH_DELIMITED = 2;
/** So much of a message becomes one piece of text; in base64 a multiple of three bytes. */
const PIECE_BYTES = 3 * 16 * 1024;

/**
 * The JSON text of a message in pieces.
 * @param head - fields in front of the others
 */
export function* jsonPieces(
  descriptor: MessageDescriptor,
  message: Uint8Array,
  head: Uint8Array = EMPTY_BYTES,
): Generator<string, void> {
  const json = new JsonParts(descriptor);
  if (head.length > 0) yield* json.add(head);
  yield* json.add(message);
  yield* json.end();
}

export class JsonParts {
  readonly #descriptor: MessageDescriptor;
  /** The beginning of a field whose end has not come yet. */
  #rest: Uint8Array[] = [];
  #restBytes = 0;
  /** The length of that field, as far as it is known. */
  #awaitedBytes = 0;
  /** A long message in this one whose end has not come yet, such as a range in a transaction. */
  #inner: { readonly json: JsonParts; awaitedBytes: number } | null = null;
  /** Fields that are no lists of messages or bytes and that stand behind what is written. */
  readonly #single: Uint8Array[] = [];
  /** Position in the declaration of the next field to write. */
  #next = 0;
  #openList: FieldDescriptor | null = null;
  #text = "{";
  #separator = "";

  constructor(descriptor: MessageDescriptor) {
    this.#descriptor = descriptor;
  }

  /**
   * The text that the part adds, in pieces. All are to be taken before those of the next part; the
   * part must stay as it is until then.
   */
  *add(part: Uint8Array): Generator<string, void> {
    const bytes = this.#withRest(yield* this.#addToInner(part));
    if (bytes === null) return;
    let start = 0;
    let writtenTo = 0;
    for (let field = fieldAt(bytes, start); field !== null; field = fieldAt(bytes, start)) {
      const content = bytes.subarray(field.content, field.end);
      if (content.length <= PIECE_BYTES || !(yield* this.#long(field.number, content))) {
        this.#field(field.number, bytes.subarray(start, field.end), content);
      }
      start = field.end;
      if (start - writtenTo < PIECE_BYTES) continue;
      writtenTo = start;
      yield this.#take();
    }
    const innerStart = this.#beginInner(bytes, start);
    this.#keepRest(innerStart === null ? bytes.slice(start) : EMPTY_BYTES);
    if (this.#text !== "") yield this.#take();
    if (innerStart !== null) yield* this.#addToInner(bytes.subarray(innerStart));
  }

  /** The text behind the last part. */
  *end(): Generator<string, void> {
    assert(this.#restBytes === 0 && this.#inner === null, "a message ends inside a field");
    this.#closeList();
    this.#writeSingle(this.#descriptor.fields.length);
    this.#text += "}";
    yield this.#take();
  }

  /** Where the content of the unfinished field at `start` begins; null where it is no long message. */
  #beginInner(bytes: Uint8Array, start: number): number | null {
    const head = headAt(bytes, start);
    if (head === null || head.end - head.content <= PIECE_BYTES) return null;
    const position = this.#positionOf(head.number);
    const field = this.#descriptor.fields[position];
    if (field?.type !== "message") return null;
    this.#lead(position);
    this.#inner = { json: new JsonParts(field.message!()), awaitedBytes: head.end - head.content };
    return head.content;
  }

  /** Returns what lies behind the inner message. */
  *#addToInner(part: Uint8Array): Generator<string, Uint8Array> {
    const inner = this.#inner;
    if (inner === null) return part;
    const own = part.subarray(0, inner.awaitedBytes);
    inner.awaitedBytes -= own.length;
    yield* inner.json.add(own);
    if (inner.awaitedBytes === 0) {
      this.#inner = null;
      yield* inner.json.end();
    }
    return part.subarray(own.length);
  }

  /** The part behind what is left of those before; null while the end of a long field is awaited. */
  #withRest(part: Uint8Array): Uint8Array | null {
    if (this.#restBytes === 0) return part;
    if (this.#restBytes + part.length < this.#awaitedBytes) {
      this.#rest.push(part.slice());
      this.#restBytes += part.length;
      return null;
    }
    return concatBytes([...this.#rest, part]);
  }

  #keepRest(rest: Uint8Array): void {
    this.#rest = [rest];
    this.#restBytes = rest.length;
    this.#awaitedBytes = headAt(rest, 0)?.end ?? 0;
  }

  /** Writes a long value in pieces. False: it is of a type that has no long ones. */
  *#long(number: number, content: Uint8Array): Generator<string, boolean> {
    const position = this.#positionOf(number);
    const field = this.#descriptor.fields[position];
    if (field?.type === "message") {
      this.#lead(position);
      yield this.#take();
      yield* jsonPieces(field.message!(), content);
      return true;
    }
    if (field?.type !== "bytes") return false;
    this.#lead(position);
    this.#text += '"';
    for (let start = 0; start < content.length; start += PIECE_BYTES) {
      this.#text += encodeBase64(content.subarray(start, start + PIECE_BYTES));
      yield this.#take();
    }
    this.#text += '"';
    return true;
  }

  #field(number: number, whole: Uint8Array, content: Uint8Array): void {
    const position = this.#positionOf(number);
    const field = this.#descriptor.fields[position];
    if (!field?.repeated || (field.type !== "message" && field.type !== "bytes")) {
      this.#single.push(whole.slice());
      return;
    }
    this.#lead(position);
    this.#text += elementToJson(field, content);
  }

  #positionOf(number: number): number {
    return this.#descriptor.fields.findIndex((field) => field.number === number);
  }

  /** Writes what comes before a value of the field at a position of the declaration. */
  #lead(position: number): void {
    const field = this.#descriptor.fields[position]!;
    if (this.#openList !== field) {
      this.#closeList();
      this.#writeSingle(position);
      this.#openList = field.repeated ? field : null;
      this.#next = position + 1;
      this.#text += `${this.#separator}"${field.name}":${field.repeated ? "[" : ""}`;
    } else this.#text += ",";
    this.#separator = ",";
  }

  #closeList(): void {
    if (this.#openList !== null) this.#text += "]";
    this.#openList = null;
  }

  /** Writes the fields before a position of the declaration that are not written yet. */
  #writeSingle(end: number): void {
    const values = this.#descriptor.decode(concatBytes(this.#single.splice(0)));
    for (; this.#next < end; this.#next++) {
      const member = fieldToJson(this.#descriptor.fields[this.#next]!, values);
      if (member === "") continue;
      this.#text += this.#separator + member;
      this.#separator = ",";
    }
  }

  #take(): string {
    const text = this.#text;
    this.#text = "";
    return text;
  }
}

interface FoundField {
  readonly number: number;
  /** Where its content begins, and where it ends. */
  readonly content: number;
  readonly end: number;
}

/** The field at `start`, if it is there whole. */
function fieldAt(bytes: Uint8Array, start: number): FoundField | null {
  const field = headAt(bytes, start);
  return field === null || field.end > bytes.length ? null : field;
}

/** The same, whether its end is there or not. Answers have varints and length-delimited fields. */
function headAt(bytes: Uint8Array, start: number): FoundField | null {
  const tag = varintAt(bytes, start);
  const value = tag === null ? null : varintAt(bytes, tag.end);
  if (tag === null || value === null) return null;
  const isDelimited = (tag.value & 7) === LENGTH_DELIMITED;
  const end = isDelimited ? value.end + value.value : value.end;
  return { number: tag.value >>> 3, content: value.end, end };
}

function varintAt(bytes: Uint8Array, start: number): { value: number; end: number } | null {
  let value = 0;
  let scale = 1;
  for (let at = start; at < bytes.length; at++) {
    value += (bytes[at]! & 0x7f) * scale;
    if (bytes[at]! < 0x80) return { value, end: at + 1 };
    scale *= 0x80;
  }
  return null;
}
