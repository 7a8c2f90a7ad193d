/**
 * Request parameters from the query string and a form body, parsed as Go does: the first value for
 * a name wins, and the body takes precedence over the query. Names and values are byte strings.
 */

import { finishSteps } from "@kvorum/base";
import type { ByteText } from "@kvorum/store";
import { MAX_FORM_PAIRS } from "./limits.ts";

/** A form parsing error. The message matches etcd's. */
export class FormError extends Error {
  override readonly name = "FormError";
}

export class Form {
  readonly #values = new Map<ByteText, ByteText>();

  /**
   * @param texts - bodies and queries, in order of precedence.
   * @throws FormError.
   */
  constructor(texts: readonly ByteText[]) {
    finishSteps(this.#readAll(texts));
  }

  /** Like the constructor, but parses incrementally, for long inputs. */
  static *reading(texts: readonly ByteText[]): Generator<void, Form> {
    const form = new Form([]);
    yield* form.#readAll(texts);
    return form;
  }

  /** Returns undefined if the parameter is absent. */
  get(name: ByteText): ByteText | undefined {
    return this.#values.get(name);
  }

  *#readAll(texts: readonly ByteText[]): Generator<void, void> {
    let failure: FormError | null = null;
    for (const text of texts) if (text !== "") failure ??= yield* this.#read(text);
    if (failure !== null) throw failure;
  }

  *#read(text: ByteText): Generator<void, FormError | null> {
    let failure: FormError | null = null;
    let count = 0;
    for (let start = 0, end = 0; start <= text.length; start = end + 1) {
      end = text.indexOf("&", start);
      if (end < 0) end = text.length;
      if (++count > MAX_FORM_PAIRS) return failure ?? new FormError("too many parameters");
      if (start === end) continue;
      const pair = text.slice(start, end);
      try {
        if (pair.includes(";")) throw new FormError("invalid semicolon separator in query");
        const equals = pair.indexOf("=");
        const name = yield* unescapeForm(equals < 0 ? pair : pair.slice(0, equals));
        const value = equals < 0 ? "" : yield* unescapeForm(pair.slice(equals + 1));
        if (!this.#values.has(name)) this.#values.set(name, value);
      } catch (error) {
        if (!(error instanceof FormError)) throw error;
        failure ??= error;
      }
    }
    return failure;
  }
}

/**
 * Percent-decodes the text and turns `+` into a space. Both are done in a single pass, because a
 * value may be a megabyte long.
 *
 * @throws FormError.
 */
function* unescapeForm(text: ByteText): Generator<void, ByteText> {
  if (!text.includes("%") && !text.includes("+")) return text;
  const bytes = Buffer.from(text, "latin1");
  let length = 0;
  let pauseAt = STEP_BYTES;
  for (let i = 0; i < bytes.length; i++) {
    if (i >= pauseAt) {
      pauseAt = i + STEP_BYTES;
      yield;
    }
    let byte = bytes[i]!;
    if (byte === PLUS) byte = BLANK;
    else if (byte === PERCENT) {
      byte = (digitOf(bytes[i + 1]) << 4) | digitOf(bytes[i + 2]);
      if (byte < 0) {
        throw new FormError(`invalid URL escape ${JSON.stringify(text.slice(i, i + 3))}`);
      }
      i += 2;
    }
    bytes[length++] = byte;
  }
  return bytes.toString("latin1", 0, length);
}

/** The number of bytes to decode between yield points. One step takes well under a millisecond. */
const STEP_BYTES = 32 * 1024;
const PERCENT = 0x25;
const PLUS = 0x2b;
const BLANK = 0x20;

/** Returns the value of a hexadecimal digit, or -1 for anything else. */
function digitOf(byte: number | undefined): number {
  if (byte === undefined) return -1;
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const letter = byte | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : -1;
}
