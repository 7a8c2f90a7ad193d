/** Checks a command's positional arguments against the declaration in its command table. */

import { quoteText } from "@kvorum/base";

/** Parts of a declaration that stand for no argument. */
const REMARKS = /\[options\]|\([^)]*\)/g;
/** Arguments that often contain spaces, and may be secret. */
const FREE_TEXT = /value|password|proposal/;

/** Returns the number of arguments that a declaration such as `<key> [range_end]` allows. */
export function arity(declaration = ""): { min: number; max: number } {
  const text = declaration.replace(REMARKS, "");
  const max = text.includes("...") ? Infinity : (text.match(/[<[]/g)?.length ?? 0);
  return { min: text.replace(/\[.*\]/, "").split("<").length - 1, max };
}

/**
 * Returns the error message if there are more arguments than `declaration` allows, or else null.
 * @param words - the arguments and the flags, in which the likely cause is looked up
 */
export function surplusProblem(
  declaration: string | undefined,
  args: readonly string[],
  words: readonly string[] = args,
): string | null {
  const { max } = arity(declaration);
  const surplus = args[max];
  if (surplus === undefined) return null;
  const quotes = "if an argument contains spaces or wildcards, put it in quotes";
  const before = words[words.lastIndexOf(surplus) - 1] ?? "";
  const unexpected = `unexpected argument ${quoteText(surplus)}`;
  if (/^--[^=]+$/.test(before) && /^(true|false)$/i.test(surplus)) {
    return `${unexpected}; did you mean ${before}=${surplus}?`;
  }
  if (FREE_TEXT.test(declaration ?? "")) {
    return `too many arguments: got ${args.length}, but at most ${max} allowed; ${quotes}`;
  }
  if (before.endsWith(",")) return `${unexpected}; remove the space after the comma`;
  if (/^https?:\/\/|^[\w.-]+:\d+$/i.test(surplus)) {
    return `${unexpected}; pass addresses in a flag, separated by commas`;
  }
  return max > 0 ? `${unexpected}; ${quotes}` : unexpected;
}
