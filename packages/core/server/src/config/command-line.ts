/**
 * Parses the command line in Go's flag syntax. Flags take one or two dashes, and a value follows
 * `=` or is the next argument. Booleans are bare or use `=`. Parsing stops at the first error.
 * docs/spec/etcd-command.md 1.
 */

import { quoteText, ValueError } from "@kvorum/base";
import { SettingsDraft } from "./draft.ts";
import type { FlagTable } from "./flags.ts";

export type ParsedArguments =
  /** All flags were valid. `words` holds the remaining arguments. */
  | { readonly outcome: "parsed"; readonly draft: SettingsDraft; readonly words: readonly string[] }
  | { readonly outcome: "help" }
  | { readonly outcome: "error"; readonly message: string };

/** Parses the arguments after the executable name. */
export function parseArguments(
  argv: readonly string[],
  extensionFlags: FlagTable = {},
): ParsedArguments {
  const draft = new SettingsDraft(extensionFlags);
  let position = 0;
  while (position < argv.length) {
    const argument = argv[position]!;
    if (argument.length < 2 || !argument.startsWith("-")) break;
    position++;
    if (argument === "--") break;
    const body = argument.slice(argument.startsWith("--") ? 2 : 1);
    if (body === "" || body.startsWith("-") || body.startsWith("=")) {
      return failed(`bad flag syntax: ${argument}`);
    }
    const equals = body.indexOf("=");
    const name = equals < 0 ? body : body.slice(0, equals);
    const kind = draft.kindOf(name);
    if (kind === null) {
      if (name === "help" || name === "h") return { outcome: "help" };
      return failed(`flag provided but not defined: -${name}`);
    }
    let text: string;
    if (equals >= 0) text = body.slice(equals + 1);
    else if (kind === "boolean") text = "true";
    else if (position < argv.length) text = argv[position++]!;
    else return failed(`flag needs an argument: -${name}`);
    try {
      draft.setText(name, text);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      return failed(
        kind === "boolean"
          ? `invalid boolean value ${quoteText(text)} for -${name}: ${error.message}`
          : `invalid value ${quoteText(text)} for flag -${name}: ${error.message}`,
      );
    }
  }
  return { outcome: "parsed", draft, words: argv.slice(position) };
}

function failed(message: string): ParsedArguments {
  return { outcome: "error", message };
}
