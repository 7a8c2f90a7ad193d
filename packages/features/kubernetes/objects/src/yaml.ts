/**
 * Formats JSON as kubectl does, so that the two outputs can be compared with diff. Unlike kubectl, it
 * also escapes invisible characters, such as bidirectional overrides.
 */

import { isObject, type Json, type JsonObject } from "./schema.ts";

/** A long string is folded at the first space after this column. */
const WIDTH = 80;

/** Strings that YAML 1.1 would read as another type. */
const AMBIGUOUS = [
  /^(?:|~|<<|[yYnN]|[yY]es|YES|[nN]o|NO|[oO]n|ON|[oO]ff|OFF|[tT]rue|TRUE|[fF]alse|FALSE|[nN]ull|NULL)$/,
  /^(?:[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/,
  /^[-+]?\d[\d_]*(?::[0-5]?\d)+(?:\.[\d_]*)?$/,
  /^\d{4}-\d\d?-\d\d?(?:[Tt]\d\d?:\d\d?:\d\d?(?:\.\d+)?(?:Z|[-+]\d\d:\d\d)| \d\d?:\d\d?:\d\d?(?:\.\d+)?)?$/,
];
const NUMBER = /^[-+]?(?:0x[\da-f]+|0o[0-7]+|0b[01]+|(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?)$/i;
/** Strings that need quotes because of YAML's syntax. */
const INDICATOR = /^(?:---|\.\.\.|[#,[\]{}&*!|>'"%@` ]|[?-](?: |$))|:(?: |$)| #| $/;
const UNPRINTABLE = /(?!\n)[\p{C}\p{Zl}\p{Zp}\u{10000}-\u{10ffff}]/u;
const ESCAPED = RegExp(`["\\\\\\n]|${UNPRINTABLE.source}`, "gu");
const NAMED_ESCAPES = new Map(
  Object.entries({
    "\0": "0",
    "\x07": "a",
    "\b": "b",
    "\t": "t",
    "\n": "n",
    "\v": "v",
    "\f": "f",
    "\r": "r",
    "\x1b": "e",
    '"': '"',
    "\\": "\\",
  }),
);

export const toYaml = (object: JsonObject): string => mapping(object, 0);

/** The caller has indented the first line. */
function mapping(object: JsonObject, indent: number): string {
  const entries = Object.keys(object)
    .sort(compareKeys)
    .map((key) => {
      const [name, value] = [quote(key), object[key]!];
      if (!hasItems(value))
        return `${name}: ${scalar(value, indent + name.length + 2, indent + 2)}`;
      const inner = Array.isArray(value) ? indent : indent + 2;
      return `${name}:\n${" ".repeat(inner)}${node(value, inner)}`;
    });
  return entries.join(" ".repeat(indent));
}

function node(value: Json, indent: number): string {
  if (!hasItems(value)) return scalar(value, indent, indent);
  if (isObject(value)) return mapping(value, indent);
  return (value as Json[]).map((item) => `- ${node(item, indent + 2)}`).join(" ".repeat(indent));
}

const hasItems = (value: Json): boolean =>
  typeof value === "object" && value !== null && Object.keys(value).length > 0;

/** Formats a scalar or an empty collection that starts at `column`, with its final newline. */
function scalar(value: Json, column: number, indent: number): string {
  if (typeof value === "object") return `${JSON.stringify(value)}\n`;
  if (typeof value !== "string") return `${value}\n`;
  const isBlock = value.includes("\n") && !UNPRINTABLE.test(value) && !/ (?:\n|$)/.test(value);
  return isBlock ? literal(value, indent) : `${fold(quote(value), column, indent)}\n`;
}

function literal(text: string, indent: number): string {
  const indentation = /^[ \n]/.test(text) ? "2" : "";
  const chomping = !text.endsWith("\n") ? "-" : text === "\n" || text.endsWith("\n\n") ? "+" : "";
  const lines = text.replace(/\n$/, "").split("\n");
  const indented = lines.map((line) => `${line && " ".repeat(indent)}${line}\n`);
  return `|${indentation}${chomping}\n${indented.join("")}`;
}

function quote(text: string): string {
  const digits = text.replaceAll("_", "");
  const isNumber =
    !text.startsWith("_") && NUMBER.test(digits) && Math.abs(Number(digits)) !== Infinity;
  if (
    isNumber ||
    text.includes("\n") ||
    UNPRINTABLE.test(text) ||
    AMBIGUOUS.some((one) => one.test(text))
  )
    return `"${text.replace(ESCAPED, escapeCharacter)}"`;
  return INDICATOR.test(text) ? `'${text.replaceAll("'", "''")}'` : text;
}

function escapeCharacter(character: string): string {
  const code = character.codePointAt(0)!;
  const [letter, digits] = code < 0x100 ? ["x", 2] : code < 0x10000 ? ["u", 4] : ["U", 8];
  return `\\${NAMED_ESCAPES.get(character) ?? letter + code.toString(16).toUpperCase().padStart(digits, "0")}`;
}

function fold(quoted: string, column: number, indent: number): string {
  if (column + quoted.length <= WIDTH) return quoted;
  const isDouble = quoted.startsWith('"');
  const margin = isDouble || quoted.startsWith("'") ? 1 : 0;
  let text = "";
  for (let at = 0; at < quoted.length; at++) {
    const hasSpaceNext = quoted[at + 1] === " ";
    const canBreak = quoted[at] === " " && quoted[at - 1] !== " " && (isDouble || !hasSpaceNext);
    if (canBreak && column > WIDTH && at > margin && at < quoted.length - 1 - margin) {
      const start = " ".repeat(indent) + (hasSpaceNext ? "\\" : "");
      text += `\n${start}`;
      column = start.length;
    } else {
      text += quoted[at];
      column++;
    }
  }
  return text;
}

/** Letters sort after all other characters, and runs of digits are compared as numbers. */
function compareKeys(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  const [x, y] = [a[at], b[at]];
  if (x === undefined || y === undefined) return a.length - b.length;
  const [isLetterX, isLetterY] = [x, y].map((one) => Number(/\p{L}/u.test(one))) as [
    number,
    number,
  ];
  if (isLetterX !== isLetterY) return isLetterX - isLetterY;
  const continuesNumber = (x === "0" || y === "0") && /[1-9]0*$/.test(a.slice(0, at));
  const [m, n] = [a, b].map((key) => /^\d*/.exec(key.slice(at))![0]) as [string, string];
  const lead = continuesNumber ? "1" : "";
  return Number(lead + m) - Number(lead + n) || m.length - n.length || (x < y ? -1 : 1);
}
