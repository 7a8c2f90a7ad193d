/** Formats results so that keys, names and other user text cannot control the terminal. */

import { bytesToText, quoteText } from "@kvorum/base";
import { displayWidth, tableText } from "@kvorum/command-kit";

/**
 * Matches control characters, format characters such as bidirectional overrides, separators, and
 * invalid UTF-8.
 */
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/gu;

/** Returns the text with Go-style escapes, such as `\n` and `\x1b`, for unprintable characters. */
export function printable(text: string | Uint8Array): string {
  const decoded = typeof text === "string" ? text : bytesToText(text);
  return decoded.replace(UNPRINTABLE, (character) => quoteText(character).slice(1, -1));
}

/** Returns indented JSON. A bigint becomes a decimal string, because parsers round large numbers. */
export function jsonText(value: unknown): string {
  const json = JSON.stringify(value, (_, one) => (typeof one === "bigint" ? String(one) : one), 2);
  const escapeUnit = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  // JSON.stringify escapes only C0 controls. The remaining newlines are its indentation.
  return `${json.replace(UNPRINTABLE, (one) => (one === "\n" ? one : one.split("").map(escapeUnit).join("")))}\n`;
}

export interface Table {
  readonly header: readonly string[];
  readonly rows: readonly (readonly (string | number | bigint | boolean | Uint8Array)[])[];
}

/** A line of text or a table. */
export type Block = string | Table;

/**
 * Formats blocks as text, escaping every line and cell. Tables are drawn as left-aligned columns,
 * or with etcdctl's box borders if `isBoxed` is true.
 */
export function blocksText(blocks: readonly Block[], isBoxed: boolean): string {
  return blocks
    .map((block) => {
      if (typeof block === "string") return `${printable(block)}\n`;
      const rows = block.rows.map((row) =>
        row.map((cell) => printable(typeof cell === "object" ? cell : String(cell))),
      );
      return isBoxed ? tableText(block.header, rows) : columnsText(block.header, rows);
    })
    .join("");
}

function columnsText(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [header.map((title) => title.toUpperCase()), ...rows];
  const widths = header.map((_, column) =>
    lines.reduce((widest, line) => Math.max(widest, displayWidth(line[column] ?? "")), 0),
  );
  const pad = (cell: string, column: number) =>
    cell + " ".repeat(widths[column]! - displayWidth(cell));
  return lines.map((line) => `${line.map(pad).join("  ").trimEnd()}\n`).join("");
}
