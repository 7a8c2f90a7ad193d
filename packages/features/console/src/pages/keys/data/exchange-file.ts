/** The JSON file formats for import and export. */

import { bytesField } from "../../../api/json.ts";
import { fromBase64 } from "../../../text/bytes.ts";
import type { FullEntry } from "./store.ts";

export interface ImportedEntry {
  readonly key: string;
  readonly value: string;
  readonly hadLease: boolean;
}

type Fields = { readonly [name: string]: unknown };

/** Formats the entries like a GET /range response, with one entry per line. */
export function formatExport(entries: readonly FullEntry[], revision: number): string {
  const lines = entries.map(({ key, value, lease }) =>
    JSON.stringify({
      ...bytesField("key", key),
      ...bytesField("value", value),
      ...(lease && { lease }),
    }),
  );
  return `{"revision":${revision},"entries":[\n${lines.join(",\n")}\n]}\n`;
}

/**
 * Parses a console export, or the output of `etcdctl get -w json` or `consul kv export`.
 * @throws Error if the file is invalid. The message names the cause and the entry.
 */
export function parseImport(bytes: Uint8Array): ImportedEntry[] {
  const document = parseDocument(bytes);
  const { entries, kvs, more, cursor } = (document ?? {}) as Fields;
  const items = Array.isArray(document) ? document : (kvs ?? entries);
  if (!Array.isArray(items)) {
    throw new Error('The file must have the form {"entries": [{"key": "a", "value": "b"}]}.');
  }
  if (more || cursor) throw new Error("The file holds only one page of a longer listing.");
  const seen = new Set<string>();
  return items.map((item, index) => {
    try {
      const entry = parseEntry(item ?? {}, kvs !== undefined);
      if (entry.key === "") throw new Error("has an empty key");
      if (seen.has(entry.key)) throw new Error(`repeats the key "${entry.key}"`);
      seen.add(entry.key);
      return entry;
    } catch (cause) {
      throw new Error(`Entry ${index + 1} ${(cause as Error).message}.`, { cause });
    }
  });
}

function parseDocument(bytes: Uint8Array): unknown {
  // JSON starts with an ASCII character, so a zero byte also identifies UTF-16 without a BOM.
  const isBigEndian = bytes[0] === 0xfe || bytes[0] === 0;
  const isLittleEndian = bytes[0] === 0xff || bytes[1] === 0;
  const encoding = (isBigEndian && "utf-16be") || (isLittleEndian && "utf-16le") || "utf-8";
  try {
    return JSON.parse(new TextDecoder(encoding, { fatal: true }).decode(bytes));
  } catch (cause) {
    const reason = cause instanceof SyntaxError ? `JSON: ${cause.message}` : "UTF-8 or UTF-16";
    throw new Error(`The file is not valid ${reason}.`, { cause });
  }
}

function parseEntry(fields: Fields, isEtcdctl: boolean): ImportedEntry {
  const hadLease = Boolean(fields["lease"]);
  if (isEtcdctl) {
    // etcdctl omits an empty value.
    const value = "value" in fields ? base64(fields, "value") : "";
    return { key: base64(fields, "key"), value, hadLease };
  }
  const isConsul = typeof fields["flags"] === "number";
  const value = isConsul ? base64(fields, "value") : textOrBase64(fields, "value");
  return { key: textOrBase64(fields, "key"), value, hadLease };
}

function textOrBase64(fields: Fields, name: string): string {
  const encoded = `${name}Base64`;
  if (fields[encoded] === undefined) return text(fields, name);
  if (fields[name] !== undefined) throw new Error(`has both "${name}" and "${encoded}"`);
  return base64(fields, encoded);
}

function text(fields: Fields, name: string): string {
  const value = fields[name];
  if (typeof value !== "string") throw new Error(`needs a string in "${name}"`);
  if (/\p{Cs}/u.test(value)) throw new Error(`has an unpaired surrogate in "${name}"`);
  return value;
}

function base64(fields: Fields, name: string): string {
  const encoded = text(fields, name);
  try {
    return fromBase64(encoded);
  } catch (cause) {
    throw new Error(`has invalid base64 in "${name}"`, { cause });
  }
}
