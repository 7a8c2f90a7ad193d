/** Finds the keys and values in the rows of a spreadsheet. Whatever is ambiguous, the user decides. */

export type Rows = readonly (readonly string[])[];

/** An undefined field needs a choice. */
export interface SheetLayout {
  /** The number of the heading row, from 1. It is 0 if the sheet has no headings. */
  readonly headingRow: number | undefined;
  readonly keyColumn: number;
  readonly valueColumn: number;
  /** A row without a value may be a section title, or a key with an empty value. */
  readonly valueless: "skip" | "import" | undefined;
}

export const isFilled = (cell = ""): boolean => cell.trim() !== "";
const normalize = (cell = ""): string => cell.trim().toLowerCase();
const columnOf = (cells: readonly string[], title: string) => cells.map(normalize).indexOf(title);

export const isHeading = (cells: readonly string[]): boolean =>
  columnOf(cells, "key") >= 0 && columnOf(cells, "value") >= 0;

/** Completes the user's choices. Only the headings `key` and `value` can be distinguished from data. */
export function layoutOf(rows: Rows, chosen: Partial<SheetLayout>): SheetLayout {
  // A title fills one cell, so the table starts at the first row that fills more.
  const first = rows.findIndex((cells) => cells.filter(isFilled).length > 1);
  const titles = (rows[first] ?? []).filter((cell) => ["key", "value"].includes(normalize(cell)));
  const headingRow =
    chosen.headingRow ?? (titles.length === 2 && isHeading(titles) ? first + 1 : undefined);
  const cells = rows[headingRow ? headingRow - 1 : first] ?? [];
  const [keyColumn = 0, valueColumn = keyColumn + 1] = isHeading(cells)
    ? [columnOf(cells, "key"), columnOf(cells, "value")]
    : cells.flatMap((cell, at) => (isFilled(cell) ? at : []));
  return { keyColumn, valueColumn, valueless: undefined, ...chosen, headingRow };
}

/** The rows below the headings, except for empty rows and repeated headings. */
export function dataRows(rows: Rows, { headingRow = 0, keyColumn, valueColumn }: SheetLayout) {
  const headings = rows[headingRow - 1];
  return rows.flatMap((cells, index) => {
    const isRepeat =
      headings &&
      [keyColumn, valueColumn].every((at) => normalize(cells[at]) === normalize(headings[at]));
    if (index < headingRow || isRepeat || !cells.some(isFilled)) return [];
    return { row: index + 1, cells, key: cells[keyColumn] ?? "", value: cells[valueColumn] ?? "" };
  });
}

/**
 * Returns null until the layout is complete.
 * @throws Error if a row has too many cells, which suggests an unquoted separator.
 */
export function sheetItems(rows: Rows, layout: SheetLayout) {
  const { headingRow, keyColumn, valueColumn, valueless } = layout;
  if (rows.every(({ length }) => length < 2))
    throw new Error("The file needs two columns, separated by commas, semicolons or tabs.");
  if (headingRow === undefined) return null;
  if (keyColumn === valueColumn) throw new Error("Choose different columns for keys and values.");
  const all = dataRows(rows, layout);
  const filled = all.filter(({ value }) => isFilled(value));
  const narrowest = filled.reduce((least, { cells }) => Math.min(least, cells.length), Infinity);
  const width = Math.max(keyColumn + 1, valueColumn + 1, rows[headingRow - 1]?.length ?? narrowest);
  const wide = all.find(({ cells }) => cells.slice(width).some(isFilled));
  if (wide)
    throw new Error(
      `Row ${wide.row} must have ${width} columns, but has ${wide.cells.length}. Quote the cells that contain the separator.`,
    );
  if (valueless === undefined && filled.length < all.length) return null;
  return valueless === "skip" ? filled : all;
}
