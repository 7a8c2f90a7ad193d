/** Converts protobuf to the JSON that Go's encoder produces for the same struct. */

import { type Field, fieldsOf, type Json, type JsonObject } from "./schema.ts";
import { asBytes, asInteger, Message, textOf, type WireValue } from "./wire.ts";

const STRING_OR_LONG_INTEGER = /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\w.+-])-?\d{16,}(?![\w.])/g;
/** Wraps a long integer while JSON.parse runs. */
const INTEGER_MARK = "\0integer";

const integerOf = (value: bigint): Json =>
  Number.isSafeInteger(Number(value)) ? Number(value) : value;

/** Like JSON.parse, but does not round 64-bit integers. */
export function parseJson(json: string): Json {
  const marked = json.replace(STRING_OR_LONG_INTEGER, (token) =>
    token.startsWith('"') ? token : JSON.stringify({ [INTEGER_MARK]: token }),
  );
  return JSON.parse(marked, (_name, value) =>
    typeof value?.[INTEGER_MARK] === "string" ? integerOf(BigInt(value[INTEGER_MARK])) : value,
  );
}

/** @param onUnknown - called if a message has a field that the schema lacks. */
export function decodeMessage(message: Message, type: number, onUnknown: () => void): JsonObject {
  const fields = fieldsOf(type);
  if (message.fieldNumbers.some((number) => !fields.some((field) => field.number === number)))
    onUnknown();
  const object: JsonObject = {};
  for (const field of fields) {
    const value = decodeField(message, field, onUnknown);
    if (field.name === "") Object.assign(object, value);
    else if (!isOmitted(field, value)) object[field.name] = value;
  }
  return object;
}

function decodeField(
  message: Message,
  { number, shape, base }: Field,
  onUnknown: () => void,
): Json {
  const values = message.all(number);
  const decode = (value: WireValue | undefined) => decodeValue(value, base, onUnknown);
  if (values.length === 0 && (shape !== "" || base === "b")) return null;
  if (shape === "[") return values.map(decode);
  if (shape !== "{") return decode(values.at(-1));
  return Object.fromEntries(
    message.entries(number).map((entry) => [entry.text(1), decode(entry.all(2).at(-1))]),
  );
}

function isOmitted({ shape, base, omission }: Field, value: Json): boolean {
  if (omission === "!") return false;
  if (shape !== "") return value === null;
  if (omission === "?")
    return !value || (typeof value === "object" && Object.keys(value).length === 0);
  // `omitempty` never omits a struct.
  return "sbfiL".includes(base) && !value;
}

function decodeValue(value: WireValue | undefined, base: string, onUnknown: () => void): Json {
  if (base === "i") return integerOf(asInteger(value));
  if (base === "f") return asInteger(value) !== 0n;
  const bytes = asBytes(value);
  if (base === "s") return textOf(bytes);
  if (base === "b") return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  const message = new Message(bytes);
  switch (base) {
    case "T":
    case "M":
      return bytes.length === 0 ? null : formatTime(message, base === "M");
    case "Q":
      return message.text(1) || "0";
    case "I":
      return message.integer(1) === 0n ? integerOf(message.integer(2)) : message.text(3);
    case "J":
      return parseJson(message.text(1) || "null");
    case "L":
      return message.all(1).map((item) => textOf(asBytes(item)));
    default:
      return decodeMessage(message, Number(base), onUnknown);
  }
}

function formatTime(timestamp: Message, hasMicroseconds: boolean): string {
  const seconds = new Date(1000 * Number(timestamp.integer(1))).toISOString().slice(0, -5);
  const microseconds = String(timestamp.integer(2) / 1000n).padStart(6, "0");
  return hasMicroseconds ? `${seconds}.${microseconds}Z` : `${seconds}Z`;
}
