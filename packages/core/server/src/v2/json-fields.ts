/**
 * Reads JSON object fields as Go unmarshals them into a struct: names are case-insensitive, the
 * last duplicate wins, null is treated as absent, and a value of the wrong type is an error.
 */

export type JsonRecord = { readonly [name: string]: unknown };

/** Thrown if a body, or a value in it, has an unexpected type. */
export class JsonTypeError extends Error {
  override readonly name = "JsonTypeError";
}

/** @throws JsonTypeError. */
export function recordOf(value: unknown, what: string): JsonRecord {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new JsonTypeError(`${what} is not an object`);
  }
  return value as JsonRecord;
}

/**
 * Returns "" if the field is missing.
 *
 * @throws JsonTypeError.
 */
export function textField(record: JsonRecord, name: string): string {
  const value = fieldOf(record, name) ?? "";
  if (typeof value !== "string") throw new JsonTypeError(`${name} is not a string`);
  return value;
}

/**
 * Returns null if the field is missing.
 *
 * @throws JsonTypeError.
 */
export function textsField(record: JsonRecord, name: string): readonly string[] | null {
  const value = fieldOf(record, name);
  if (value === null) return null;
  if (!Array.isArray(value)) throw new JsonTypeError(`${name} is not an array`);
  return value.map((item: unknown) => {
    if (typeof item !== "string") throw new JsonTypeError(`${name} must contain only strings`);
    return item;
  });
}

/**
 * Returns null if the field is missing.
 *
 * @throws JsonTypeError.
 */
export function recordField(record: JsonRecord, name: string): JsonRecord | null {
  const value = fieldOf(record, name);
  return value === null ? null : recordOf(value, name);
}

function fieldOf(record: JsonRecord, name: string): unknown {
  const wanted = name.toLowerCase();
  let found: unknown = null;
  for (const [key, value] of Object.entries(record)) {
    if (key.toLowerCase() === wanted && value !== null) found = value;
  }
  return found;
}
