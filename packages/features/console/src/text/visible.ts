/** Finds the characters that would be invisible, or would reorder the text around them. */

/** Control and format characters (including bidi controls), unusual spaces and escaped bytes. */
export const HIDDEN_CHARACTER =
  /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]|(?! )\p{Zs}/u;

const SPLITTER = RegExp(`(${HIDDEN_CHARACTER.source})`, "u");
const LINE_SPLITTER = RegExp(`(${HIDDEN_CHARACTER.source}|^ | $)`, "u");
const NAMES: { readonly [char: string]: string } = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** Returns the escape sequence for a character, such as `\n`, `\x00` (a byte) or `\u{202e}`. */
export function escapeCharacter(char: string): string {
  const code = char.codePointAt(0)!;
  const isByte = code < 0x80 || (code >= 0xdc80 && code <= 0xdcff);
  const byte = (code & 0xff).toString(16).padStart(2, "0");
  return NAMES[char] ?? (isByte ? `\\x${byte}` : `\\u{${code.toString(16)}}`);
}

export interface TextPart {
  readonly text: string;
  readonly isEscape: boolean;
}

/**
 * @param isMultiline - keeps line feeds and tabs.
 * @param isPart - keeps a space at the start or the end.
 */
export function splitVisible(text: string, isMultiline = false, isPart = isMultiline): TextPart[] {
  return text.split(isPart ? SPLITTER : LINE_SPLITTER).flatMap((part, index) => {
    if (part === "") return [];
    const isEscape = index % 2 === 1 && !(isMultiline && (part === "\n" || part === "\t"));
    return { text: isEscape ? escapeCharacter(part) : part, isEscape };
  });
}

/**
 * Returns the text with hidden characters escaped, for contexts that accept only a string, such as
 * a title or an ARIA label.
 */
export function visible(text: string): string {
  return splitVisible(text)
    .map((part) => part.text)
    .join("");
}

/** Returns the hint for a field whose text has characters that are easy to overlook. */
export function hiddenTextHint(text: string): string | null {
  if (HIDDEN_CHARACTER.test(text)) return `Contains invisible characters: ${visible(text)}`;
  return text.trim() === text ? null : `Starts or ends with a space: ${visible(text)}`;
}
