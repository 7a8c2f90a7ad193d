/**
 * Runtime validation of the options objects of the public API. TypeScript does not protect
 * JavaScript callers, and it checks for unknown properties only in object literals.
 *
 * An unknown option causes a TypeError if it is a known mistake, or a misspelling of an option that
 * changes what the call does. Any other unknown option produces one process warning.
 */

import { isWithinEdits } from "../edit-distance.ts";

/** Describes the valid values of one option or argument. */
export interface Rule {
  /** Completes the sentence "NAME must be ...". */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  /** Names that other libraries use for this option. */
  readonly aliases?: readonly string[];
  /**
   * True if the option does not affect what is read or written. Misspelling such an option causes
   * only a warning.
   */
  readonly isTuning?: boolean;
}

/** Describes the options of one call. */
export interface Schema {
  readonly options: Readonly<Record<string, Rule>>;
  /** Unsupported options that callers may expect, each with advice for the error message. */
  readonly mistakes?: readonly Mistake[];
}

export type Mistake = readonly [names: readonly string[], advice: string];

const rule = (expected: string, accepts: Rule["accepts"]): Rule => ({ expected, accepts });

/** Rules for common types. */
export const must = {
  boolean: rule("true or false", (value) => typeof value === "boolean"),
  string: rule("a string", (value) => typeof value === "string"),
  bigint: rule("a bigint", (value) => typeof value === "bigint"),
  function: rule("a function", (value) => typeof value === "function"),
  array: rule("an array", Array.isArray),
  object: rule("an object", isRecord),
  number: rule("a number", (value) => typeof value === "number" && !Number.isNaN(value)),
  positive: rule("a positive number", (value) => Number.isFinite(value) && Number(value) > 0),
  nonNegative: rule(
    "a non-negative number",
    (value) => Number.isFinite(value) && Number(value) >= 0,
  ),
  count: rule(
    "a non-negative integer",
    (value) => Number.isSafeInteger(value) && Number(value) >= 0,
  ),
  positiveCount: rule(
    "a positive integer",
    (value) => Number.isSafeInteger(value) && Number(value) >= 1,
  ),
  strings: rule(
    "an array of strings",
    (value) => Array.isArray(value) && value.every((item) => typeof item === "string"),
  ),
  oneOf: (...values: readonly string[]): Rule =>
    rule(`one of ${values.map((value) => JSON.stringify(value)).join(", ")}`, (value) =>
      values.includes(value as string),
    ),
} as const;

/**
 * Returns a copy of `base` with aliases, which are the names that other libraries use for the
 * option.
 */
export function aliased(base: Rule, ...aliases: readonly string[]): Rule {
  return { ...base, aliases };
}

/** Like aliased(), for an option that does not affect what is read or written. */
export function tuning(base: Rule, ...aliases: readonly string[]): Rule {
  return { ...base, aliases, isTuning: true };
}

/**
 * @param call - the name of the call in messages, such as `put()`.
 * @throws TypeError if the rule does not accept the value.
 */
export function checkArgument(call: string, name: string, value: unknown, wanted: Rule): void {
  if (wanted.accepts(value)) return;
  const isWrongChoice = typeof value === "string" && wanted.expected.startsWith("one of");
  const got = isWrongChoice ? JSON.stringify(value) : describe(value);
  throw new TypeError(`${call}: ${name} must be ${wanted.expected}, got ${got}`);
}

/**
 * Validates an options object. Options that are undefined or null count as absent.
 *
 * @param call - the name of the call in messages, such as `put()`.
 * @throws TypeError for an invalid value, or for an unknown option that must not be ignored.
 */
export function checkOptions(call: string, options: unknown, schema: Schema): void {
  if (!isRecord(options)) {
    // A method that is passed to map() or then() receives an unrelated extra argument.
    const isHarmless =
      schema.mistakes === undefined && Object.values(schema.options).every(isTuning);
    if (!isHarmless) checkArgument(call, "options", options, must.object);
    return;
  }
  if (typeof options["throwIfAborted"] === "function") {
    throw new TypeError(`${call}: pass an AbortSignal as { signal }`);
  }
  for (const name of Object.keys(options)) {
    const value = options[name];
    if (value === undefined || value === null) continue;
    if (Object.hasOwn(schema.options, name))
      checkArgument(call, name, value, schema.options[name]!);
    else reportUnknown(call, name, schema);
  }
}

function reportUnknown(call: string, name: string, schema: Schema): void {
  const problem = `${call}: unknown option ${JSON.stringify(name)}`;
  const given = normalize(name);
  const isGiven = (other: string): boolean => normalize(other) === given;
  const mistake = schema.mistakes?.find(([names]) => names.some(isGiven));
  if (mistake !== undefined) throw new TypeError(`${problem}; ${mistake[1]}`);
  const known = Object.entries(schema.options);
  const meant =
    known.find(([other, { aliases = [] }]) => isGiven(other) || aliases.some(isGiven)) ??
    known.find(([other]) => isTypo(given, normalize(other)));
  if (meant === undefined) warnOnce(problem);
  else if (isTuning(meant[1])) warnOnce(`${problem}; did you mean "${meant[0]}"?`);
  else throw new TypeError(`${problem}; did you mean "${meant[0]}"?`);
}

function isTuning(option: Rule): boolean {
  return option.isTuning === true;
}

function normalize(name: string): string {
  return name.toLowerCase().replace(/[-_]/g, "");
}

/**
 * Whether `given` is probably a misspelling of `known`. Short names must match more closely,
 * because `port` is not a typo of `sort`.
 */
function isTypo(given: string, known: string): boolean {
  if (known.length < 4 || given[0] !== known[0]) return false;
  const letters = (name: string): string => name.split("").sort().join("");
  return letters(given) === letters(known) || isWithinEdits(given, known, known.length < 8 ? 1 : 2);
}

/** Bounds the memory of warnOnce() if option names come from user input. */
const MAX_WARNINGS = 1_000;
const warnings = new Set<string>();

/** Emits a process warning of type `KvorumWarning`, unless the same message was emitted before. */
export function warnOnce(message: string): void {
  if (warnings.has(message) || warnings.size >= MAX_WARNINGS) return;
  warnings.add(message);
  process.emitWarning(message, "KvorumWarning");
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Describes a value for an error message. The contents of a string are never shown, because it may
 * be a password or a private key.
 */
function describe(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  if (Array.isArray(value)) return "an array";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}
