/** Reads CSV (RFC 4180) with the separators and line endings that spreadsheets write. */

import Papa from "papaparse";
import { type Separator, SeparatorError } from "./format-error.ts";
import { TOO_MANY_KEYS } from "./limits.ts";
import { isHeading } from "./sheet.ts";
import { hasMoreMatches } from "./yaml.ts";

/** A spreadsheet may save all of its rows, including the empty ones. */
const MAX_ROWS = 2 ** 20 + 1;
const MAX_CELLS = 2 ** 25;
/** The separator is detected in this many characters. */
const SAMPLE_CHARS = 4 << 20;

/** @throws Error if a quoted cell is malformed, or if the separator is ambiguous. */
export function parseCsv(file: string, chosen?: Separator): string[][] {
  // Excel's way to declare the separator.
  const [hint = "", declared] = /^sep=([,;\t|])(?:\r\n?|\n)/i.exec(file) ?? [];
  const text = file.slice(hint.length);
  const separator = declared ?? chosen ?? detectSeparator(text.slice(0, SAMPLE_CHARS));
  // Papa Parse accepts one kind of line ending. Those in quoted cells belong to the values.
  const quotedOrEnding = RegExp(`((?<![^${separator}\\r\\n])"[^"]*(?:""[^"]*)*")|\\r\\n?`, "g");
  if (hasMoreMatches(text, RegExp(`[${separator}]`, "g"), MAX_CELLS))
    throw new Error(TOO_MANY_KEYS);
  const normalized = text.replace(quotedOrEnding, (_, quoted?: string) => quoted ?? "\n");
  const rows: string[][] = [];
  Papa.parse<string[]>(normalized, {
    delimiter: separator,
    newline: "\n",
    fastMode: false,
    step({ data, errors }) {
      if (errors.length > 0)
        throw new Error(`Row ${rows.length + 1} has an unclosed or misplaced quote.`);
      if (rows.length === MAX_ROWS) throw new Error(TOO_MANY_KEYS);
      // In V8, a string retains 64 bytes for each quote that was replaced in it, and its copy does not.
      rows.push(data.map((cell) => (cell.includes('"') ? structuredClone(cell) : cell)));
    },
  });
  return rows;
}

/**
 * Returns the separator of the headings, or else the one that most rows have outside quotes.
 * @throws SeparatorError if another one is as frequent, or is in every row below some title rows.
 */
function detectSeparator(text: string): string {
  const bare = text.replace(/"[^"]*"/g, (cell) => cell.replace(/\W/g, ""));
  const rows = bare.split(/[\r\n]+/, 1000);
  const candidates = [...new Set(rows.join("").match(/[,;\t]/g))] as Separator[];
  const count = (one: string) => rows.filter((row) => row.includes(one)).length;
  candidates.sort((a, b) => count(b) - count(a));
  for (const row of rows) {
    const found = candidates.find((one) => isHeading(row.split(one)));
    if (found !== undefined) return found;
  }
  const split = rows.filter((row) => /[,;\t]/.test(row));
  const fits = (one: Separator) => {
    const titles = split.findIndex((row) => row.includes(one));
    const isInTable = titles + count(one) === split.length && titles <= count(one);
    return isInTable || count(one) === count(candidates[0]!);
  };
  const fitting = candidates.filter(fits);
  if (fitting.length > 1) throw new SeparatorError(fitting);
  return fitting[0] ?? ",";
}
