/**
 * A cobra-compatible flag parser. Long flags have two dashes, shorthands may be combined or
 * separate, flags may be mixed with positional arguments, and `--` terminates the flags. Values
 * follow Go's syntax and error messages (docs/spec/etcdctl.md 1).
 */

import {
  formatDuration,
  parseBool,
  parseDuration,
  parseInt64,
  parseUint64,
  quoteText,
  ValueError,
} from "@kvorum/base";
/** A command-line parse error, with cobra's message. */
export class FlagError extends Error {
  override readonly name = "FlagError";
}

/**
 * A flag's value: a string, a boolean, a 64-bit integer, a duration in nanoseconds, or a list of
 * strings.
 */
export type FlagValue = string | boolean | bigint | readonly string[];

export interface FlagSpec {
  readonly name: string;
  readonly shorthand?: string;
  readonly type: "string" | "bool" | "int" | "uint" | "duration" | "list";
  readonly defaultValue: FlagValue;
  readonly usage: string;
  /** For a list: each occurrence is one item, even if it contains commas or quotes. */
  readonly isVerbatim?: boolean;
  /** Allowed values, for shell completion. */
  readonly choices?: readonly string[];
}

/** The flag definitions and parsed values of one command line. */
export class FlagSet {
  readonly specs: readonly FlagSpec[];
  readonly #byName = new Map<string, FlagSpec>();
  readonly #byShorthand = new Map<string, FlagSpec>();
  readonly #values = new Map<string, FlagValue>();
  readonly #changed = new Set<string>();
  /**
   * The number of positional arguments before `--` in the last parse(); null if there was no `--`.
   */
  dashAt: number | null = null;

  constructor(specs: readonly FlagSpec[]) {
    this.specs = specs;
    for (const spec of specs) {
      this.#byName.set(spec.name, spec);
      if (spec.shorthand !== undefined) this.#byShorthand.set(spec.shorthand, spec);
      this.#values.set(spec.name, spec.defaultValue);
    }
  }

  /**
   * Parses the flags in `words` and returns the positional arguments.
   *
   * @throws FlagError
   */
  parse(words: readonly string[]): string[] {
    const positionals: string[] = [];
    this.dashAt = null;
    for (let i = 0; i < words.length; i++) {
      const word = words[i]!;
      if (word === "--") {
        this.dashAt = positionals.length;
        positionals.push(...words.slice(i + 1));
        break;
      }
      if (!word.startsWith("-") || word === "-") {
        positionals.push(word);
      } else if (word.startsWith("--")) {
        i += this.#parseLong(word, words[i + 1]);
      } else {
        i += this.#parseShort(word, words[i + 1]);
      }
    }
    return positionals;
  }

  /** Whether the flag was given a value, on the command line or by set(). */
  isChanged(name: string): boolean {
    return this.#changed.has(name);
  }

  /**
   * @throws ValueError if `text` is invalid. The flag is then set to the zero value of its type.
   */
  set(spec: FlagSpec, text: string): void {
    let value: FlagValue;
    try {
      value = parseValue(spec, text);
    } catch (error) {
      if (spec.type !== "list") this.#values.set(spec.name, spec.type === "bool" ? false : 0n);
      throw error;
    }
    // The first occurrence of a list flag replaces the default; later ones append.
    const before = this.#values.get(spec.name);
    this.#values.set(
      spec.name,
      spec.type === "list" && this.#changed.has(spec.name)
        ? [...(before as readonly string[]), ...(value as readonly string[])]
        : value,
    );
    this.#changed.add(spec.name);
  }

  /** Restores the flag's default value and marks it as unchanged. */
  reset(spec: FlagSpec): void {
    this.#values.set(spec.name, spec.defaultValue);
    this.#changed.delete(spec.name);
  }

  string(name: string): string {
    return this.#values.get(name) as string;
  }

  bool(name: string): boolean {
    return this.#values.get(name) as boolean;
  }

  int(name: string): bigint {
    return this.#values.get(name) as bigint;
  }

  /**
   * Returns an integer flag as a number, for counter fields in requests. The value is clamped to
   * the safe integer range. Clamping does not change the response, because no server counter comes
   * near that limit.
   */
  counter(name: string): number {
    return clampToCounter(this.int(name));
  }

  durationMs(name: string): number {
    return Number(this.int(name)) / 1e6;
  }

  list(name: string): readonly string[] {
    return this.#values.get(name) as readonly string[];
  }

  /** Formats the flag's value as Go does. */
  text(spec: FlagSpec): string {
    const value = this.#values.get(spec.name)!;
    if (typeof value === "object") return `[${value.join(" ")}]`;
    if (spec.type === "duration") return formatDuration(value as bigint);
    return String(value);
  }

  #parseLong(word: string, next: string | undefined): 0 | 1 {
    const body = word.slice(2);
    if (body.startsWith("-") || body.startsWith("=")) {
      throw new FlagError(`bad flag syntax: ${word}`);
    }
    const equals = body.indexOf("=");
    const name = equals < 0 ? body : body.slice(0, equals);
    const spec = this.#byName.get(name);
    if (spec === undefined) throw new FlagError(`unknown flag: --${name}`);
    if (equals >= 0) {
      this.#assign(spec, body.slice(equals + 1));
      return 0;
    }
    if (spec.type === "bool") {
      this.#assign(spec, "true");
      return 0;
    }
    if (next === undefined) throw new FlagError(`flag needs an argument: ${word}`);
    this.#assign(spec, next);
    return 1;
  }

  #parseShort(word: string, next: string | undefined): 0 | 1 {
    let letters = word.slice(1);
    while (letters !== "") {
      const letter = letters[0]!;
      const spec = this.#byShorthand.get(letter);
      if (spec === undefined) {
        throw new FlagError(`unknown shorthand flag: '${letter}' in -${letters}`);
      }
      const rest = letters.slice(1);
      if (rest.length > 1 && rest.startsWith("=")) {
        this.#assign(spec, rest.slice(1));
        return 0;
      }
      if (spec.type === "bool") {
        this.#assign(spec, "true");
        letters = rest;
        continue;
      }
      if (rest !== "") {
        this.#assign(spec, rest);
        return 0;
      }
      if (next === undefined) {
        throw new FlagError(`flag needs an argument: '${letter}' in -${letters}`);
      }
      this.#assign(spec, next);
      return 1;
    }
    return 0;
  }

  #assign(spec: FlagSpec, text: string): void {
    try {
      this.set(spec, text);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      const shown =
        spec.shorthand === undefined ? `--${spec.name}` : `-${spec.shorthand}, --${spec.name}`;
      throw new FlagError(
        `invalid argument ${quoteText(text)} for ${quoteText(shown)} flag: ${error.message}`,
      );
    }
  }
}

/** Clamps `value` to the safe integer range. */
export function clampToCounter(value: bigint): number {
  const bound = BigInt(Number.MAX_SAFE_INTEGER);
  return Number(value > bound ? bound : value < -bound ? -bound : value);
}

function parseValue(spec: FlagSpec, text: string): FlagValue {
  switch (spec.type) {
    case "string":
      return text;
    case "bool":
      return parseBool(text);
    case "int":
      return parseInt64(text, 0);
    case "uint":
      return parseUint64(text, 0);
    case "duration":
      return parseDuration(text);
    case "list":
      return spec.isVerbatim ? [text] : parseList(text);
  }
}

/**
 * Parses one line of comma-separated values, with CSV quoting rules. Blank items are dropped unless
 * all items are blank. Scripts often produce blank items when they join names.
 */
function parseList(text: string): readonly string[] {
  const items = splitList(text);
  const named = items.filter((item) => item.trim() !== "");
  return named.length > 0 ? named : items;
}

function splitList(text: string): readonly string[] {
  if (text === "") return [];
  const items: string[] = [];
  for (let i = 0; i <= text.length;) {
    if (text[i] === '"') {
      const match = /^"((?:[^"]|"")*)"(?=,|$)/.exec(text.slice(i));
      if (match === null) {
        throw new ValueError(
          `parse error on line 1, column ${i + 1}: extraneous or missing " in quoted-field`,
        );
      }
      items.push(match[1]!.replaceAll('""', '"'));
      i += match[0].length + 1;
      continue;
    }
    const comma = text.indexOf(",", i);
    const end = comma < 0 ? text.length : comma;
    const item = text.slice(i, end);
    const quote = item.indexOf('"');
    if (quote >= 0) {
      throw new ValueError(
        `parse error on line 1, column ${i + quote + 1}: bare " in non-quoted field`,
      );
    }
    items.push(item);
    i = end + 1;
  }
  return items;
}
