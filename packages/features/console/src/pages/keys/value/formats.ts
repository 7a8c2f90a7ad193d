/** Converts values to the text that the editor shows, and back. */

import { fromBytes, isUtf8, toBytes } from "@kvorum/key-formats/bytes";
import { indentJson } from "@kvorum/key-formats/indent-json";

export type Format = "text" | "json" | "yaml" | "hex";

export const isBinary = (value: string): boolean => !isUtf8(value) || value.includes("\0");

/** Returns null if `text` is valid JSON. */
export function jsonError(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

export function detectFormat(key: string, value: string): Format {
  if (isBinary(value)) return "hex";
  if (/^\s*[[{]/.test(value) && jsonError(value) === null) return "json";
  const looksLikeYaml = /^(?:---|[\w.-]+:(?: .*)?)\r?\n\s*\S/m.test(value.slice(0, 1000));
  return /\.ya?ml$/.test(key) || looksLikeYaml ? "yaml" : "text";
}

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

function hexLines(
  value: string,
  width: number,
  format: (hex: string, bytes: Uint8Array, offset: number) => string,
) {
  const bytes = toBytes(value);
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += width) {
    const row = bytes.subarray(at, at + width);
    lines.push(format(Array.from(row, (byte) => HEX[byte]).join(" "), row, at));
  }
  return lines.join("\n");
}

/** Formats a value as editable hex, which contains only the bytes. */
export const toHex = (value: string): string => hexLines(value, 16, (hex) => hex);

/** Formats a value as a read-only hex dump with offsets, bytes and printable characters. */
export function hexDump(value: string, width = 16): string {
  return hexLines(value, width, (hex, bytes, offset) => {
    const printable = String.fromCharCode(...bytes).replace(/[^ -~]/g, ".");
    return `${offset.toString(16).padStart(6, "0")}  ${hex.padEnd(3 * width)} ${printable}`;
  });
}

/** Returns null unless `text` consists of pairs of hexadecimal digits and whitespace. */
export function fromHex(text: string): string | null {
  if (text.split(/\s+/).some((word) => word.length % 2 === 1 || /[^0-9a-f]/i.test(word)))
    return null;
  const pairs = text.match(/\S\S/g) ?? [];
  return fromBytes(Uint8Array.from(pairs, (pair) => Number.parseInt(pair, 16)));
}

/**
 * Returns the text to display for a value in the given format. Single-line JSON is pretty-printed.
 */
export function displayText(value: string, format: Format, hexWidth?: number): string {
  if (format === "hex") return hexDump(value, hexWidth);
  const isCompactJson =
    format === "json" && !value.trim().includes("\n") && jsonError(value) === null;
  return isCompactJson ? indentJson(value) : value;
}
