/** Parses Consul's filter expressions, such as `"v2" in Service.Tags and Node.Meta.rack != r1`. */

import { httpError } from "../errors.ts";
import { MAX_FILTER_DEPTH, MAX_FILTER_LENGTH } from "../limits.ts";

export interface Match {
  readonly kind: "match";
  readonly selector: readonly string[];
  readonly operator: "equals" | "contains" | "matches" | "is empty";
  readonly isNegated: boolean;
  readonly value: string;
}

export type Expression =
  | Match
  | { readonly kind: "not"; readonly operand: Expression }
  | { readonly kind: "and" | "or"; readonly operands: readonly Expression[] };

export const filterError = (problem: string): Error =>
  httpError(400, `Failed to create boolean expression evaluator: ${problem}`);

const STRING = /"(?:[^"\\]|\\.)*"|`[^`]*`/y;
const NUMBER = /-?\d+(?:\.\d+)?(?![\w.])/y;
const NAME = /[a-z]\w*/iy;

/** @throws Problem */
export function parseFilter(text: string): Expression {
  if (text.length > MAX_FILTER_LENGTH)
    throw filterError(`the filter is longer than ${MAX_FILTER_LENGTH} characters`);
  return new Parser(text).parse();
}

class Parser {
  readonly #text: string;
  #offset = 0;

  constructor(text: string) {
    this.#text = text;
  }

  parse(): Expression {
    const expression = this.#junction("or", 0);
    if (this.#token(/$/y) === null) throw this.#expected('"and", "or" or the end');
    return expression;
  }

  #junction(kind: "and" | "or", depth: number): Expression {
    const operands: Expression[] = [];
    do operands.push(kind === "or" ? this.#junction("and", depth) : this.#unary(depth));
    while (this.#keyword(kind));
    return operands.length === 1 ? operands[0]! : { kind, operands };
  }

  #unary(depth: number): Expression {
    if (depth > MAX_FILTER_DEPTH) throw filterError("the filter is nested too deeply");
    if (this.#keyword("not")) return { kind: "not", operand: this.#unary(depth + 1) };
    if (this.#token(/\(/y) === null) return this.#match();
    const inner = this.#junction("or", depth + 1);
    if (this.#token(/\)/y) === null) throw this.#expected('")"');
    return inner;
  }

  #match(): Match {
    const kind = "match";
    const left = this.#literal() ?? this.#selector();
    const equality = typeof left === "string" ? null : this.#token(/[=!]=/y);
    const isNegated = equality === null ? this.#keyword("not") : equality === "!=";
    if (equality === null && this.#keyword("in"))
      return {
        kind,
        value: textOf(left),
        operator: "contains",
        isNegated,
        selector: this.#selector(),
      };
    if (typeof left === "string") throw this.#expected('"in"');
    const selector = left;
    if (equality === null && !isNegated && this.#keyword("is")) {
      const isNotEmpty = this.#keyword("not");
      if (!this.#keyword("empty")) throw this.#expected('"empty"');
      return { kind, selector, operator: "is empty", isNegated: isNotEmpty, value: "" };
    }
    const operator =
      equality === null
        ? (["contains", "matches"] as const).find((word) => this.#keyword(word))
        : "equals";
    if (operator === undefined) throw this.#expected("an operator");
    return {
      kind,
      selector,
      operator,
      isNegated,
      value: textOf(this.#literal() ?? this.#selector()),
    };
  }

  #selector(): string[] {
    const names: string[] = [];
    do {
      const name = this.#token(NAME);
      if (name === null) throw this.#expected("a selector or a value");
      names.push(name);
      while (this.#token(/\[/y) !== null) {
        const key = this.#literal();
        if (key === null || this.#token(/]/y) === null) throw this.#expected('a string and "]"');
        names.push(key);
      }
    } while (this.#token(/\./y) !== null);
    return names;
  }

  #literal(): string | null {
    const quoted = this.#token(STRING);
    if (quoted === null) return this.#token(NUMBER);
    try {
      return quoted.startsWith("`") ? quoted.slice(1, -1) : (JSON.parse(quoted) as string);
    } catch {
      throw filterError(`${quoted} has an invalid escape; backticks make a raw string`);
    }
  }

  #keyword(word: string): boolean {
    return this.#token(new RegExp(`${word}(?![\\w.])`, "y")) !== null;
  }

  #token(pattern: RegExp): string | null {
    while (/\s/.test(this.#text[this.#offset] ?? "")) this.#offset++;
    pattern.lastIndex = this.#offset;
    const token = pattern.exec(this.#text)?.[0] ?? null;
    this.#offset += token?.length ?? 0;
    return token;
  }

  #expected(what: string): Error {
    return filterError(`expected ${what} at position ${this.#offset + 1}`);
  }
}

/** An unquoted value has the syntax of a selector. */
const textOf = (value: string | readonly string[]): string =>
  typeof value === "string" ? value : value.join(".");
