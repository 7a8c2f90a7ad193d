/**
 * Encodes and parses JSON as Go's encoding/json does. Used for the membership records that members
 * exchange and store. Integers are parsed as bigint, so 64-bit IDs stay exact. Strings are escaped
 * as in Go, including HTML characters, so that the output is byte-identical to a Go member's.
 *
 * Parsing runs during apply, so every member must accept and reject the same inputs, even after an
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

/** The maximum nesting depth of arrays and objects. */
const MAX_DEPTH = 64;
/**
 * Maximum length of a 64-bit integer literal. Longer literals are not converted to bigint, because
 * converting a very long literal is slow.
 */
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

function parseNumber(literal: string): bigint | number {
  const isInteger = literal.length <= MAX_INTEGER_LENGTH && !/[.eE]/.test(literal);
  return isInteger ? BigInt(literal) : Number(literal);
}

/**
 * Enforces MAX_DEPTH. The parser is recursive, so without a fixed limit the stack size would
 * determine which inputs are accepted.
 */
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
