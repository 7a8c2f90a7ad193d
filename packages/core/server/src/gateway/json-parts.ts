/**
 * Incremental JSON encoding of a protobuf message that arrives in parts. Each part is converted on
 * arrival, so neither the message nor its JSON is ever fully in memory. Output is produced in
 * chunks, so even a very long value does not block the event loop. Fields must be declared and
 * encoded in field number order, as they are in large responses.
 */

import { assert, concatBytes, EMPTY_BYTES } from "@kvorum/base";
import type { FieldDescriptor, MessageDescriptor } from "@kvorum/proto";
import { elementToJson, fieldToJson } from "./proto-to-json.ts";

const LENGTH_DELIMITED = 2;
/** Message bytes converted per output chunk. A multiple of three, for base64. */
const PIECE_BYTES = 3 * 16 * 1024;

/**
 * Yields the JSON text of a message in chunks.
 * @param head - encoded fields that precede those in `message`
 */
export function* jsonChunks(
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
  /** The bytes of an incomplete field that have been received so far. */
  #rest: Uint8Array[] = [];
  #restBytes = 0;
  /** The total length of the incomplete field, if known. */
  #awaitedBytes = 0;
  /** A long nested message that is still incomplete, such as a range in a transaction. */
  #inner: { readonly json: JsonParts; awaitedBytes: number } | null = null;
  /**
   * Encoded fields that have not been written yet. Excludes repeated fields of type message or
   * bytes.
   */
  readonly #single: Uint8Array[] = [];
  /** Declaration index of the next field to write. */
  #next = 0;
  #openList: FieldDescriptor | null = null;
  #text = "{";
  #separator = "";

  constructor(descriptor: MessageDescriptor) {
    this.#descriptor = descriptor;
  }

  /**
   * Yields the JSON for `part` in chunks. The caller must consume all of these chunks before
   * consuming the chunks of the next part. It must not modify `part` until all of them have been
   * consumed.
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

  /** Yields the JSON that follows the last part. */
  *end(): Generator<string, void> {
    assert(this.#restBytes === 0 && this.#inner === null, "message is truncated inside a field");
    this.#closeList();
    this.#writeSingle(this.#descriptor.fields.length);
    this.#text += "}";
    yield this.#take();
  }

  /**
   * If the incomplete field at `start` is a long nested message, starts encoding that message and
   * returns the offset of its content. Otherwise returns null.
   */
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

  /** Feeds `part` to the nested message and returns the bytes after that message's end. */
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

  /**
   * Returns `part` with the leftover bytes of earlier parts prepended. Returns null if a long field
   * is still incomplete.
   */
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

  /** Writes a long value in chunks. Returns false if the field is neither a message nor bytes. */
  *#long(number: number, content: Uint8Array): Generator<string, boolean> {
    const position = this.#positionOf(number);
    const field = this.#descriptor.fields[position];
    if (field?.type === "message") {
      this.#lead(position);
      yield this.#take();
      yield* jsonChunks(field.message!(), content);
      return true;
    }
    if (field?.type !== "bytes") return false;
    this.#lead(position);
    this.#text += '"';
    for (let start = 0; start < content.length; start += PIECE_BYTES) {
      this.#text += content.subarray(start, start + PIECE_BYTES).toBase64();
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

  /** Writes the JSON that precedes a value of the field at declaration index `position`. */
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

  /** Writes all pending fields before declaration index `end`. */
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
  /** Start and end offsets of the field's content. */
  readonly content: number;
  readonly end: number;
}

/** Returns the field at `start`, or null if it is incomplete. */
function fieldAt(bytes: Uint8Array, start: number): FoundField | null {
  const field = headAt(bytes, start);
  return field === null || field.end > bytes.length ? null : field;
}

/**
 * Like `fieldAt`, but the content may be incomplete. Responses contain only varint and
 * length-delimited fields.
 */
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
