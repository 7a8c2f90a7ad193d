/**
 * JSON as Go's encoding/json writes and reads it, for the membership records that members exchange
 * and store. Integers are parsed as bigint, so 64-bit IDs stay exact. Strings are escaped as in Go,
 * including HTML characters, so that the bytes equal those of a Go member.
 *
 * Parsing runs during apply. Every member must accept and reject the same input, also after an
 * upgrade of `lossless-json`.
 */

import { parse } from "lossless-json";

/** The input is not valid JSON, or does not have the expected shape. */
export class JsonError extends Error {
  override readonly name = "JsonError";
}

/** Integers are bigint; all other numbers are number. */
export type JsonValue = null | boolean | bigint | number | string | JsonValue[] | JsonObject;
export interface JsonObject {
  readonly [name: string]: JsonValue;
}

/** The maximum number of arrays and objects around a value. */
const MAX_DEPTH = 64;
/** No 64-bit integer is longer, and converting a very long literal to bigint is slow. */
const MAX_INTEGER_LENGTH = 20;

/** If an object has duplicate keys, the last one takes precedence, as in Go. @throws JsonError */
export function parseJson(text: string): JsonValue {
  checkDepth(text);
  try {
    return parse(text, null, {
      parseNumber,
      onDuplicateKey: ({ newValue }) => newValue,
    }) as JsonValue;
  } catch (error) {
    throw error instanceof SyntaxError ? new JsonError(error.message) : error;
  }
}

/** Quotes and escapes a string as Go's json.Marshal does. */
export function jsonString(text: string): string {
  // JSON.stringify escapes quotes, backslashes and control characters like Go 1.22 and later.
  // Go also escapes HTML characters.
  return JSON.stringify(text).replace(/[<>&\u2028\u2029]/g, (char) => {
    return `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

export function jsonStrings(texts: readonly string[]): string {
  return `[${texts.map(jsonString).join(",")}]`;
}

function parseNumber(literal: string): bigint | number {
  const isInteger = literal.length <= MAX_INTEGER_LENGTH && !/[.eE]/.test(literal);
  return isInteger ? BigInt(literal) : Number(literal);
}

/** The parser is recursive. Without a fixed limit, the result would depend on the stack size. */
function checkDepth(text: string): void {
  let depth = 0;
  let isInString = false;
  for (let offset = 0; offset < text.length; offset++) {
    const char = text[offset]!;
    if (isInString) {
      if (char === "\\") offset++;
      else if (char === '"') isInString = false;
    } else if (char === "]" || char === "}") {
      depth--;
    } else if (depth > MAX_DEPTH && !" \t\n\r".includes(char)) {
      throw new JsonError(`nested too deeply at position ${offset}`);
    } else if (char === "[" || char === "{") {
      depth++;
    } else if (char === '"') {
      isInString = true;
    }
  }
}
