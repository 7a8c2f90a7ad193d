/**
 * Encodes log fields in both of etcd's formats: compact JSON, and the console format, which is JSON
 * with a space after each colon and comma.
 *
 * Bytes are printed as lowercase hexadecimal, 64-bit ids as unquoted digits, and errors as their
 * message. Nesting and lists are truncated (see the limits below) to bound the line length. Nothing
 * is redacted here, so the caller must not pass secrets.
 */

/** A field's value. `undefined` omits the field. */
export type LogValue =
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  | Error
  | Uint8Array
  | readonly LogValue[]
  | { readonly [name: string]: LogValue };

export interface LogFields {
  readonly [name: string]: LogValue;
}

/** Maximum nesting depth. Deeper values are printed as the string "...". */
const MAX_DEPTH = 6;
/** Lists and objects are truncated after this many entries, with a final "..." entry. */
const MAX_ENTRIES = 1000;
/** Byte strings longer than this are truncated, and "..." is appended to the hexadecimal output. */
const MAX_BYTES = 256;
/** Strings longer than this many UTF-16 code units are truncated, and "..." is appended. */
const MAX_STRING_LENGTH = 64 * 1024;

export type LogFormat = "json" | "console";

/** Returns comma-separated `"name":value` pairs, or an empty string if there are no fields. */
export function encodeFields(fields: LogFields, format: LogFormat): string {
  const colon = format === "json" ? ":" : ": ";
  const comma = format === "json" ? "," : ", ";
  let text = "";
  for (const name in fields) {
    const value = fields[name];
    if (value === undefined) continue;
    text += `${text === "" ? "" : comma}${quote(name)}${colon}${encodeValue(value, format, 0)}`;
  }
  return text;
}

/** Returns `text` as a JSON string. Lone surrogates are escaped, as in JSON.stringify. */
export function quote(text: string): string {
  return JSON.stringify(
    text.length > MAX_STRING_LENGTH ? `${text.slice(0, MAX_STRING_LENGTH)}...` : text,
  );
}

function encodeValue(value: LogValue, format: LogFormat, depth: number): string {
  switch (typeof value) {
    case "string":
      return quote(value);
    case "number":
      return Number.isFinite(value) ? String(value) : `"${value}"`;
    case "bigint":
    case "boolean":
      return String(value);
    case "undefined":
      return "null";
    default:
      return value === null ? "null" : encodeObject(value, format, depth);
  }
}

function encodeObject(
  value: Error | Uint8Array | readonly LogValue[] | { readonly [name: string]: LogValue },
  format: LogFormat,
  depth: number,
): string {
  if (value instanceof Error) return quote(value.message);
  if (value instanceof Uint8Array) return quote(hexadecimal(value));
  if (depth === MAX_DEPTH) return '"..."';
  const comma = format === "json" ? "," : ", ";
  if (isList(value)) {
    let text = "";
    for (let i = 0; i < value.length; i++) {
      if (i > 0) text += comma;
      if (i === MAX_ENTRIES) {
        text += '"..."';
        break;
      }
      text += encodeValue(value[i], format, depth + 1);
    }
    return `[${text}]`;
  }
  const colon = format === "json" ? ":" : ": ";
  let text = "";
  let entriesCount = 0;
  for (const name in value) {
    const entry = value[name];
    if (entry === undefined) continue;
    if (text !== "") text += comma;
    if (++entriesCount > MAX_ENTRIES) {
      text += `"..."${colon}"..."`;
      break;
    }
    text += `${quote(name)}${colon}${encodeValue(entry, format, depth + 1)}`;
  }
  return `{${text}}`;
}

function isList(value: object): value is readonly LogValue[] {
  return Array.isArray(value);
}

function hexadecimal(bytes: Uint8Array): string {
  const shown = bytes.length > MAX_BYTES ? bytes.subarray(0, MAX_BYTES) : bytes;
  const text = Buffer.from(shown.buffer, shown.byteOffset, shown.length).toString("hex");
  return shown === bytes ? text : `${text}...`;
}
