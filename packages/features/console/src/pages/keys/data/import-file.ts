/** The file formats for import. This module is loaded on first use, because it includes the YAML parser. */

import { isMap, isScalar, parseDocument } from "yaml";
import { fromBase64 } from "../../../text/bytes.ts";
import { parseCsv } from "./csv.ts";

export interface ImportedEntry {
  readonly key: string;
  readonly value: string;
  readonly hadLease: boolean;
}

type Fields = { readonly [name: string]: unknown };

interface Items {
  readonly items: readonly (Fields | null)[];
  readonly isEtcdctl?: boolean;
}

const JSON_STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/.source;
const JSON_MEMBER = RegExp(`(${JSON_STRING})\\s*:\\s*(${JSON_STRING}|[^\\s,}]+)`, "g");

/**
 * Parses a console export, the output of `etcdctl get -w json` or `consul kv export`, a flat JSON or
 * YAML mapping, or CSV. The extension of `fileName` selects YAML and CSV.
 * @throws Error if the file is invalid. The message names the cause and the entry.
 */
export function parseImport(bytes: Uint8Array, fileName: string): ImportedEntry[] {
  const { items, isEtcdctl = false } = itemsOf(decodeText(bytes), fileName);
  const seen = new Set<string>();
  return items.map((item, index) => {
    try {
      const entry = parseEntry(item ?? {}, isEtcdctl);
      if (entry.key === "") throw new Error("has an empty key");
      if (seen.has(entry.key)) throw new Error(`repeats the key "${entry.key}"`);
      seen.add(entry.key);
      return entry;
    } catch (cause) {
      throw new Error(`Entry ${index + 1} ${(cause as Error).message}.`, { cause });
    }
  });
}

function decodeText(bytes: Uint8Array): string {
  if (String.fromCharCode(...bytes.subarray(0, 4)) === "PK\x03\x04")
    throw new Error("The file is a workbook or a ZIP archive. Save the sheet as CSV UTF-8.");
  // Most files start with an ASCII character, so a zero byte also identifies UTF-16 without a BOM.
  const isBigEndian = bytes[0] === 0xfe || bytes[0] === 0;
  const isLittleEndian = bytes[0] === 0xff || bytes[1] === 0;
  const encoding = (isBigEndian && "utf-16be") || (isLittleEndian && "utf-16le") || "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (cause) {
    const advice = "Save it as UTF-8; in a spreadsheet, choose CSV UTF-8.";
    throw new Error(`The file is not valid UTF-8 or UTF-16. ${advice}`, { cause });
  }
}

function itemsOf(text: string, fileName: string): Items {
  if (/\.ya?ml$/i.test(fileName)) return { items: yamlItems(text) };
  const isTable =
    /\.[ct]sv$/i.test(fileName) || (/\.txt$/i.test(fileName) && !/^\s*[[{]/.test(text));
  return isTable ? { items: csvItems(text) } : jsonItems(text);
}

const notFlat = (key: string): Error =>
  new Error(`The value of "${key}" must be a string, a number or a boolean.`);

function jsonItems(text: string): Items {
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch (cause) {
    throw new Error(`The file is not valid JSON: ${(cause as Error).message}.`, { cause });
  }
  if (Array.isArray(document)) return { items: document };
  if (typeof document !== "object" || document === null)
    throw new Error('The file must have the form {"a": "b"} or [{"key": "a", "value": "b"}].');
  const { entries, kvs, more, cursor } = document as Fields;
  const items = kvs ?? entries;
  if (Array.isArray(items)) {
    if (more || cursor) throw new Error("The file holds only one page of a longer listing.");
    return { items, isEtcdctl: kvs !== undefined };
  }
  // Read the members from the text, because JSON.parse rounds large numbers and hides repeated keys.
  const members = [...text.matchAll(JSON_MEMBER)].map(([, name, literal]) => {
    const key: string = JSON.parse(name!);
    if (/^[[{n]/.test(literal!)) throw notFlat(key);
    return { key, value: literal!.startsWith('"') ? JSON.parse(literal!) : literal };
  });
  return { items: members };
}

function yamlItems(text: string): Fields[] {
  // The failsafe schema keeps scalars such as 1.10, 007 and no as they are written.
  const { errors, contents } = parseDocument(text, { schema: "failsafe", uniqueKeys: false });
  if (errors[0] !== undefined)
    throw new Error(`The file is not valid YAML: ${errors[0].message.replace(/:?\n[\s\S]*/, "")}.`);
  if (!isMap(contents)) throw new Error("The file must be a YAML mapping of keys to values.");
  return contents.items.map(({ key, value }) => {
    if (!isScalar(key) || !isScalar(value)) throw notFlat(String(key));
    return { key: key.value, value: value.value };
  });
}

function csvItems(text: string): Fields[] {
  const rows = parseCsv(text);
  const titles = (rows[0] ?? []).map((title) => title.trim().toLowerCase());
  if (titles.includes("key") && titles.includes("value")) rows[0] = [];
  const [keyAt, valueAt] = rows[0]?.length
    ? [0, 1]
    : [titles.indexOf("key"), titles.indexOf("value")];
  const width = rows[0]?.length ? 2 : titles.length;
  return rows.flatMap((cells, index) => {
    if (cells.every((cell) => cell === "")) return [];
    const [key, value] = [cells[keyAt], cells[valueAt]];
    if (key !== undefined && value !== undefined && cells.slice(width).every((cell) => cell === ""))
      return { key, value };
    throw new Error(`Row ${index + 1} must have ${width} columns, but has ${cells.length}.`);
  });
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
