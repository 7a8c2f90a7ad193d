/**
 * JSON helpers for the plain API. Bytes that are not valid UTF-8 are sent in a field with the
 * suffix `Base64`.
 */

import { fromBase64 } from "@kvorum/key-formats/bytes";

const BASE64_FIELD = /^(key|keys|value|from|to|prefix|prefixes|name)Base64$/;

/**
 * Parses a response, and decodes fields such as `keyBase64` and `valueBase64` into the
 * corresponding plain fields.
 */
export function parseJson<Result>(text: string): Result {
  return JSON.parse(text, text.includes('Base64"') ? foldBase64 : undefined);
}

function foldBase64(_name: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  const object = value as { [name: string]: unknown };
  for (const [field, encoded] of Object.entries(object)) {
    const name = BASE64_FIELD.exec(field)?.[1];
    if (name === undefined) continue;
    object[name] = Array.isArray(encoded)
      ? [...(object[name] as string[]), ...encoded.map(fromBase64)]
      : fromBase64(encoded as string);
    delete object[field];
  }
  return object;
}
