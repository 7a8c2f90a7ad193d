/** Parses values, and rejects those that common parsers reject or read differently. */

import { libraries } from "./libraries.ts";

/** The parsed value, or why the text is invalid. The parsers' own messages would quote the text. */
export type Parsed = { readonly data: unknown } | string;

/** Jackson and Python's `json` stop at about this depth. */
const MAX_DEPTH = 1000;
export const TOO_DEEP = "it is nested too deeply";

export function parseJson(text: string): Parsed {
  if (text.startsWith("\uFEFF"))
    return "it starts with a byte order mark, which JSON parsers reject";
  let data: unknown;
  try {
    data = JSON.parse(text);
  } catch {
    return "it is not valid JSON";
  }
  const count = countFields(data, 0);
  if (typeof count === "string") return count;
  // Some parsers keep the first of two fields with one name, some the last, and Go merges them.
  return count < countColons(text) ? "it has a duplicate JSON key" : { data };
}

export function parseYaml(text: string): Parsed {
  const { isScalar, parseDocument, visit } = libraries.yaml();
  // The parser's own check for duplicate keys takes quadratic time.
  const document = parseDocument(text, { merge: true, uniqueKeys: false, logLevel: "error" });
  const [error] = document.errors;
  if (error) return `it is not valid YAML (line ${error.linePos?.[0].line ?? 1})`;
  let hasDuplicate = false;
  visit(document, {
    Map(_, { items }) {
      // 1 and "1" name the same field. Each merge key is a distinct symbol.
      const keys = items.map(({ key }) => {
        const name: unknown = isScalar(key) ? key.value : key;
        return typeof name === "number" || typeof name === "boolean" ? String(name) : name;
      });
      hasDuplicate ||= new Set(keys).size < items.length;
    },
  });
  if (hasDuplicate) return "it has a duplicate YAML key";
  let data: unknown;
  try {
    data = document.toJS();
  } catch {
    return "it has an undefined YAML alias, or too many aliases";
  }
  const count = countFields(data, 0);
  return typeof count === "string" ? count : { data };
}

/** Counts the fields of all objects in a value. Returns the reason instead if JSON cannot represent it. */
function countFields(value: unknown, depth: number): number | string {
  if (typeof value === "number" && !Number.isFinite(value))
    return "it has a number that is not finite as a 64-bit float";
  if (typeof value !== "object" || value === null) return 0;
  if (depth === MAX_DEPTH) return TOO_DEEP;
  const children: unknown[] = Array.isArray(value) ? value : Object.values(value);
  let total = children === value ? 0 : children.length;
  for (const child of children) {
    const count = countFields(child, depth + 1);
    if (typeof count === "string") return count;
    total += count;
  }
  return total;
}

/** Counts the colons outside the strings of valid JSON. Each belongs to one field. */
function countColons(json: string): number {
  let count = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at++) {
    const character = json[at];
    if (character === "\\") at++;
    else if (character === '"') isInString = !isInString;
    else if (character === ":" && !isInString) count++;
  }
  return count;
}
