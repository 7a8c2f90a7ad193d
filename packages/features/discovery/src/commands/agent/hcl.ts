/** Parses HCL 1, the syntax of Consul's configuration files. It has literals but no expressions. */

import { invalid } from "@kvorum/catalog";

const MAX_DEPTH = 64;
const SPACE = /\s+|(?:#|\/\/)[^\n]*|\/\*[\s\S]*?\*\//y;
const NAME = /[\p{L}_][\p{L}\p{N}_.-]*/uy;
const NUMBER = /(-?)(0x[\da-f]+|(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)(?![\w.])/iy;
const ESCAPE =
  /\\(?:([abfnrtv\\"])|([0-3][0-7]{2})|x(\p{AHex}{2})|u(\p{AHex}{4})|U(00(?:0\p{AHex}|10)\p{AHex}{4}))/uy;

/**
 * Returns the JSON form of a file. A block may be repeated, so each one becomes an item of a list,
 * and `a "b" {}` is short for `a { b {} }`.
 * @throws CatalogError, whose message names the line.
 */
export function parseHcl(text: string): Record<string, unknown> {
  return new Parser(text.replaceAll("\r\n", "\n")).body(0);
}

class Parser {
  readonly #text: string;
  #offset = 0;

  constructor(text: string) {
    this.#text = text;
  }

  body(depth: number): Record<string, unknown> {
    const fields = new Map<string, unknown>();
    while (!this.#token(depth === 0 ? /$/y : /\}/y)) {
      const name = this.#name(depth === 0 ? "a name" : 'a name or "}"');
      const given = this.#token(/=/y) ? this.#value(depth) : this.#block(depth);
      const value = typeof given === "object" && !Array.isArray(given) ? [given] : given;
      const earlier = fields.get(name);
      fields.set(
        name,
        Array.isArray(earlier) && Array.isArray(value) ? earlier.concat(value) : value,
      );
      this.#token(/,/y);
    }
    return Object.fromEntries(fields);
  }

  #block(depth: number): object {
    if (depth > MAX_DEPTH) throw this.#expected("fewer levels of nesting");
    if (this.#token(/\{/y)) return this.body(depth + 1);
    return { [this.#name('"=" or "{"')]: [this.#block(depth + 1)] };
  }

  #name(expected: string): string {
    const name = this.#token(/"/y) ? this.#string() : this.#token(NAME)?.[0];
    if (name === undefined) throw this.#expected(expected);
    return name;
  }

  #value(depth: number): unknown {
    if (depth > MAX_DEPTH) throw this.#expected("fewer levels of nesting");
    if (this.#token(/"/y)) return this.#string();
    if (this.#token(/\{/y)) return this.body(depth + 1);
    if (this.#token(/\[/y)) return this.#list(depth + 1);
    if (this.#token(/true\b/y)) return true;
    if (this.#token(/false\b/y)) return false;
    const heredoc = this.#token(/<<(-?)(\w+)\n/y);
    if (heredoc) return this.#heredoc(heredoc[2]!, heredoc[1] === "-");
    const [, sign, digits] = this.#token(NUMBER) ?? [];
    if (digits === undefined) throw this.#expected("a value; a string needs double quotes");
    return (sign ? -1 : 1) * Number(digits.replace(/^0(?=[0-7]+$)/, "0o"));
  }

  #list(depth: number): unknown[] {
    const items: unknown[] = [];
    while (!this.#token(/\]/y)) {
      items.push(this.#value(depth));
      if (!this.#token(/,|(?=\])/y)) throw this.#expected('"," or "]"');
    }
    return items;
  }

  /** Reads the rest of a string. It is assembled from bytes, because an escape can be one byte. */
  #string(): string {
    const chunks: Buffer[] = [];
    while (!this.#match(/"/y)) {
      const text = this.#match(/[^"\\\n$]+|\$(?!\{)/y)?.[0] ?? this.#interpolation();
      chunks.push(text === null ? this.#escape() : Buffer.from(text));
    }
    return Buffer.concat(chunks).toString();
  }

  /** `${...}` is not evaluated, but it may contain quotes. */
  #interpolation(): string | null {
    const start = this.#offset;
    if (!this.#match(/\$\{/y)) return null;
    for (let open = 1; open > 0;) {
      const brace = this.#match(/[^{}]*([{}])/y)?.[1];
      if (brace === undefined) throw this.#expected('"}"');
      open += brace === "{" ? 1 : -1;
    }
    return this.#text.slice(start, this.#offset);
  }

  #escape(): Buffer {
    if (this.#text[this.#offset] !== "\\") throw this.#expected("a closing quote");
    const match = this.#match(ESCAPE);
    if (match === null) throw this.#expected("an escape sequence; write a backslash as \\\\");
    const [, letter, octal, hex, short, long] = match;
    if (letter) return Buffer.from("\x07\b\f\n\r\t\v"["abfnrtv".indexOf(letter)] ?? letter);
    if (octal || hex) return Buffer.of(Number(octal ? `0o${octal}` : `0x${hex}`));
    return Buffer.from(String.fromCodePoint(Number(`0x${short ?? long}`)));
  }

  /** `<<-` removes the indentation of the closing marker, if every line has it. */
  #heredoc(marker: string, isIndented: boolean): string {
    const closing = RegExp(`([^]*?)(?<=\\n)([ \\t]*)${marker}(?=\\n|$)`, "y");
    const [, text, indent = ""] = this.#match(closing) ?? [];
    if (text === undefined) throw this.#expected(`a closing ${marker}`);
    const lines = text.split(/(?<=\n)/);
    if (!isIndented || !lines.every((line) => line.startsWith(indent))) return text;
    return lines.map((line) => line.slice(indent.length)).join("");
  }

  /** Like `#match`, but first skips whitespace and comments. */
  #token(pattern: RegExp): RegExpExecArray | null {
    while (this.#match(SPACE));
    return this.#match(pattern);
  }

  #match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#offset;
    const match = pattern.exec(this.#text);
    if (match !== null) this.#offset = pattern.lastIndex;
    return match;
  }

  /** The message does not quote the file, which may contain tokens. */
  #expected(what: string): Error {
    const lines = this.#text.slice(0, this.#offset).split("\n");
    const position = `line ${lines.length}, column ${lines.at(-1)!.length + 1}`;
    return invalid(`the file is not valid HCL: ${position}: expected ${what}`);
  }
}
