/** Parses JSON whose integers may have 64 bits. */

import { parse } from "lossless-json";

const toNumber = (text: string): bigint | number =>
  /^\d{1,20}$/.test(text) ? BigInt(text) : Number(text);

/**
 * Returns unsigned integers as bigints.
 * @throws Error if the JSON is invalid, or if an object has two values for one name.
 */
export function parseExactJson(text: string): unknown {
  return parseNatively(text) ?? parse(text, null, toNumber);
}

/**
 * The built-in parser is several times faster, but drops duplicate names. The text then has more colons
 * than the result accounts for. Returns null in that case, and for invalid JSON.
 */
function parseNatively(text: string): unknown {
  if (/\\u003a/i.test(text)) return null;
  let colonsCount = 0;
  function revive(this: unknown, name: string, value: unknown, context?: { source?: string }) {
    if (!Array.isArray(this)) colonsCount += 1 + countColons(name);
    if (typeof value === "string") colonsCount += countColons(value);
    return typeof value === "number" ? toNumber(context!.source!) : value;
  }
  try {
    const value: unknown = JSON.parse(text, revive);
    // The reviver also sees the root as a member of an object.
    return colonsCount - 1 === countColons(text) ? value : null;
  } catch {
    // The other parser reports the error.
    return null;
  }
}

function countColons(text: string): number {
  let count = 0;
  for (let at = text.indexOf(":"); at >= 0; at = text.indexOf(":", at + 1)) count++;
  return count;
}
