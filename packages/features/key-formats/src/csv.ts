/** Reads CSV (RFC 4180) with the separators and line endings that spreadsheets write. */

import { type Separator, SeparatorError } from "./format-error.ts";
import { TOO_MANY_KEYS } from "./limits.ts";
import { isHeading } from "./sheet.ts";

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
  const cell = RegExp(
    `(?:"([^"]*(?:""[^"]*)*)"|((?!")[^${separator}\\r\\n]*))([${separator}]|\\r\\n?|\\n|$)`,
    "y",
  );
  const rows: string[][] = [[]];
  for (let cells = 1; ; cells++) {
    const match = cell.exec(text);
    if (match === null) throw new Error(`Row ${rows.length} has an unclosed or misplaced quote.`);
    const [, quoted, plain, terminator] = match;
    // In V8, the result of replaceAll retains 64 bytes for each replacement.
    rows.at(-1)!.push(plain ?? quoted!.split('""').join('"'));
    if (terminator === "") return rows;
    if (terminator !== separator) rows.push([]);
    if (rows.length > MAX_ROWS || cells > MAX_CELLS) throw new Error(TOO_MANY_KEYS);
  }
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
