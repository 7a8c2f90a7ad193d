/** Reads CSV (RFC 4180) with the separators and line endings that spreadsheets write. */

/** @throws Error if a quoted cell is malformed. */
export function parseCsv(file: string): string[][] {
  // Excel's way to declare the separator.
  const [hint = "", declared] = /^sep=([,;\t|])(?:\r\n?|\n)/i.exec(file) ?? [];
  const text = file.slice(hint.length);
  const separator = declared ?? detectSeparator(text);
  const cell = RegExp(
    `(?:"([^"]*(?:""[^"]*)*)"|((?!")[^${separator}\\r\\n]*))([${separator}]|\\r\\n?|\\n|$)`,
    "y",
  );
  const rows: string[][] = [[]];
  for (;;) {
    const match = cell.exec(text);
    if (match === null) throw new Error(`Row ${rows.length} has an unclosed or misplaced quote.`);
    const [, quoted, plain, terminator] = match;
    rows.at(-1)!.push(plain ?? quoted!.replaceAll('""', '"'));
    if (terminator === "") return rows;
    if (terminator !== separator) rows.push([]);
  }
}

/** Returns the first separator that is outside quotes and occurs in every row. */
function detectSeparator(text: string): string {
  const rows = text
    .replace(/"[^"]*"/g, "x")
    .split(/[\r\n]+/)
    .filter(Boolean);
  const candidates = [...new Set(rows[0]?.match(/[,;\t]/g))];
  return candidates.find((one) => rows.every((row) => row.includes(one))) ?? candidates[0] ?? ",";
}
