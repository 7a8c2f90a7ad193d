/** The file formats for export. Each entry is formatted separately, so that an export can stream. */

import { bytesField, isUtf8 } from "./bytes.ts";

export interface ExportedEntry {
  readonly key: string;
  readonly value: string;
  readonly lease?: string | null;
}

export interface ExportFormat {
  start(revision: number): string;
  /** Returns null if the format cannot hold the entry. */
  entry(entry: ExportedEntry, index: number): string | null;
  end(count: number): string;
}

/** The last line of a failed export. It is neither valid YAML nor valid JSON. */
export const INCOMPLETE_EXPORT = "@ INCOMPLETE: the export failed or was interrupted";

/** Truncated YAML is usually still valid, so an export announces its last line in its first. */
const END_LINE = "# end of export";
const START_LINE = `# kvorum export. Keep the line "${END_LINE}", which shows that the file is complete.`;
const MARKERS = /^# (?:(kvorum export\. Keep the line )|end of export[ \t]*$)/gm;
export const YAML_START = `${START_LINE}\n`;
export const YAML_END = `${END_LINE}\n`;

/**
 * Accepts a file that is not an export, and text after the end of one.
 * @throws Error if an export in `text` is incomplete.
 */
export function checkComplete(text: string): void {
  if (text.startsWith(INCOMPLETE_EXPORT) || text.includes(`\n${INCOMPLETE_EXPORT}`))
    throw new Error("The file is from an export that failed or was interrupted. Export it again.");
  let unfinished = 0;
  for (const [, start] of text.matchAll(MARKERS)) unfinished += start === undefined ? -1 : 1;
  if (unfinished > 0)
    throw new Error(
      `The file is a truncated export: it lacks the line "${END_LINE}". Export it again, or add that line if you removed it.`,
    );
}

/** Matches the characters that an editor or a terminal could hide, change or interpret. */
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/gu;
const isPrintable = (text: string): boolean => text.search(UNPRINTABLE) < 0;
const hex = (char: string, digits: number) =>
  char.codePointAt(0)!.toString(16).padStart(digits, "0");
const jsonEscape = (char: string) => char.replace(/./gs, (unit) => `\\u${hex(unit, 4)}`);

/** Like a GET /range response, with one entry per line. */
export const JSON_EXPORT: ExportFormat = {
  start: (revision) => `{"revision":${revision},"entries":[\n`,
  entry({ key, value, lease }, index) {
    const fields = {
      ...bytesField("key", key),
      ...bytesField("value", value),
      ...(lease && { lease }),
    };
    return (index === 0 ? "" : ",\n") + JSON.stringify(fields).replace(UNPRINTABLE, jsonEscape);
  },
  end: () => "\n]}\n",
};

/** YAML requires the `?` indicator before a key of more than 1024 characters. */
const MAX_IMPLICIT_KEY = 1000;

/** A flat mapping without the revision, so that equal keys produce equal files. */
export const YAML_EXPORT: ExportFormat = {
  start: () => YAML_START,
  entry({ key, value }) {
    if (!isUtf8(key) || !isUtf8(value)) return null;
    const name = inlineScalar(key);
    const left = name.length > MAX_IMPLICIT_KEY ? `? ${name}\n` : name;
    return `${left}: ${blockScalar(value) ?? inlineScalar(value)}\n`;
  },
  end: (count) => (count === 0 ? "{}\n" : "") + YAML_END,
};

/** Quotes any scalar that another YAML 1.1 or 1.2 tool could rewrite, such as `no` or `1.10`. */
function inlineScalar(text: string): string {
  if (/^(?:true|false|0|[1-9]\d{0,14})$/.test(text)) return text;
  const needsQuotes =
    /^(?![\p{L}/])|[^\p{L}\p{N} _./:@=+-]|: |[: ]$|^(?:y|n|yes|no|on|off|true|false|null)$/iu;
  if (!needsQuotes.test(text)) return text;
  if (isPrintable(text)) return `'${text.replaceAll("'", "''")}'`;
  return JSON.stringify(text).replace(UNPRINTABLE, (char) =>
    char.length === 1 ? jsonEscape(char) : `\\U${hex(char, 8)}`,
  );
}

/** Returns null for a single line, and if the value depends on white space that editors trim. */
function blockScalar(text: string): string | null {
  const isFragile = /^\s|[ \t](?:\n|$)|\n\n$/.test(text);
  if (!text.includes("\n") || isFragile || !isPrintable(text.replace(/[\n\t]/g, ""))) return null;
  const block = text.endsWith("\n") ? `|\n${text.slice(0, -1)}` : `|-\n${text}`;
  return block.replace(/\n(?!\n)/g, "\n  ");
}

export function formatExport(entries: readonly ExportedEntry[], revision: number): string {
  const lines = entries.map((entry, index) => JSON_EXPORT.entry(entry, index));
  return JSON_EXPORT.start(revision) + lines.join("") + JSON_EXPORT.end(lines.length);
}
