/**
 * Option parsing for the v2 etcdctl. An option has one or two dashes, and its value is given as
 * `=value` or as the next argument. Global options precede the command, and a command's options may
 * appear anywhere after it. docs/spec/etcdctl-v2.md 1.
 */

import { parseDuration, parseInt64, ValueError } from "@kvorum/base";

export type OptionKind = "flag" | "text" | "texts" | "number" | "duration";

export interface OptionSpec {
  readonly name: string;
  /** Alternative names, usually a single letter. */
  readonly aliases?: readonly string[];
  readonly kind: OptionKind;
  readonly initial?: string;
  readonly help: string;
}

/** Thrown for an invalid option. The message is shown to the user. */
export class OptionError extends Error {
  override readonly name = "OptionError";
}

export class Options {
  /** The names of the parsed options, by their spelling on the command line, such as `-C`. */
  readonly spellings = new Map<string, string>();
  readonly #specs: readonly OptionSpec[];
  readonly #given = new Map<string, string[]>();

  constructor(specs: readonly OptionSpec[]) {
    this.#specs = specs;
  }

  text(name: string): string {
    return this.#given.get(name)?.at(-1) ?? this.#spec(name)?.initial ?? "";
  }

  texts(name: string): readonly string[] {
    return this.#given.get(name) ?? [];
  }

  flag(name: string): boolean {
    return this.text(name) === "true";
  }

  number(name: string): number {
    return Number(this.text(name) || "0");
  }

  milliseconds(name: string): number {
    return Number(parseDuration(this.text(name))) / 1e6;
  }

  /**
   * Parses the options in `words` and returns the remaining arguments.
   * @param mode - "leading" stops parsing at the first positional argument. "anywhere" continues
   *   parsing, and treats unknown options after that argument as positional arguments.
   * @throws OptionError
   */
  parse(words: readonly string[], mode: "leading" | "anywhere"): readonly string[] {
    const rest: string[] = [];
    for (let i = 0; i < words.length; i++) {
      const word = words[i]!;
      if (word === "--") return [...rest, ...words.slice(i + 1)];
      const match = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word);
      const spec = match === null ? undefined : this.#spec(match[1]!);
      if (match === null || (spec === undefined && rest.length > 0)) {
        if (mode === "leading") return words.slice(i);
        rest.push(word);
        continue;
      }
      const name = match[1]!;
      if (spec === undefined) throw new OptionError(`flag provided but not defined: -${name}`);
      let value = match[2];
      if (value === undefined) {
        if (spec.kind === "flag") value = "true";
        else if (i + 1 < words.length) value = words[++i]!;
        else throw new OptionError(`flag needs an argument: -${name}`);
      }
      this.#set(spec, name, value);
      this.spellings.set(word.split("=", 1)[0]!, spec.name);
    }
    return rest;
  }

  #set(spec: OptionSpec, name: string, text: string): void {
    let value = text;
    if (spec.kind === "flag") {
      if (!/^(1|0|t|f|true|false)$/i.test(text)) {
        throw new OptionError(
          `invalid boolean value ${JSON.stringify(text)} for -${name}: parse error`,
        );
      }
      value = String(/^(1|t|true)$/i.test(text));
    }
    try {
      if (spec.kind === "number") value = String(parseInt64(text, 0));
      if (spec.kind === "duration") parseDuration(text);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      throw new OptionError(`invalid value ${JSON.stringify(text)} for flag -${name}: parse error`);
    }
    const given = this.#given.get(spec.name);
    if (given === undefined) this.#given.set(spec.name, [value]);
    else given.push(value);
  }

  #spec(name: string): OptionSpec | undefined {
    return this.#specs.find((spec) => spec.name === name || spec.aliases?.includes(name) === true);
  }
}
