/** Validates JSON values from user input and from stored keys. */

import { MAX_MAP_ENTRIES, MAX_NAME_LENGTH, MAX_TEXT_LENGTH } from "./limits.ts";

export type CatalogErrorCode =
  "Invalid" | "NotFound" | "NoChecker" | "Conflict" | "Denied" | "Full";

/** A catalog request that is invalid, or that the state of the catalog does not permit. */
export class CatalogError extends Error {
  override readonly name = "CatalogError";
  readonly code: CatalogErrorCode;

  constructor(code: CatalogErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function invalid(message: string): CatalogError {
  return new CatalogError("Invalid", message);
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Omits the fields that are 0, false or empty. Stored values leave out the optional fields that
 * are not in use.
 */
export function unlessZero<Optional extends object>(fields: Optional): Partial<Optional> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value),
  ) as Partial<Optional>;
}

/** Validates a name that becomes one segment of a key. */
export function checkName(what: string, name: unknown): string {
  return checkCharacters(what, name, /[/\p{Cc}\p{Cs}]/u, '"/" or control characters');
}

/** A node's name may also contain slashes; see `nodeKey`. */
export function checkNodeName(what: string, name: unknown): string {
  return checkCharacters(what, name, /[\p{Cc}\p{Cs}]/u, "control characters");
}

function checkCharacters(
  what: string,
  name: unknown,
  forbidden: RegExp,
  description: string,
): string {
  if (typeof name !== "string" || name === "") throw invalid(`${what} must be a non-empty string`);
  if (name.length > MAX_NAME_LENGTH)
    throw invalid(`${what} must have at most ${MAX_NAME_LENGTH} characters`);
  if (forbidden.test(name))
    throw invalid(`${what} ${JSON.stringify(name)} must not contain ${description}`);
  return name;
}

/** Reads the fields of one object. Null is treated as absent. Errors name the field by its path. */
export class Fields {
  readonly #object: Readonly<Record<string, unknown>>;
  readonly #path: string;
  readonly #known = new Set<string>();

  constructor(value: unknown, path: string) {
    if (!isObject(value)) throw invalid(`${path || "the value"} must be an object`);
    this.#object = value;
    this.#path = path;
  }

  pathOf(name: string): string {
    return this.#path === "" ? name : `${this.#path}.${name}`;
  }

  error(name: string, problem: string): CatalogError {
    return invalid(`${this.pathOf(name)} ${problem}`);
  }

  get(name: string): unknown {
    this.#known.add(name);
    return (Object.hasOwn(this.#object, name) ? this.#object[name] : null) ?? undefined;
  }

  /**
   * Reads a string field. As with the other readers, the field is required unless `fallback` is
   * given.
   */
  text(name: string, fallback?: string): string {
    return checkText(this.pathOf(name), this.#present(name, fallback));
  }

  integer(name: string, min: number, max: number, fallback?: number): number {
    const value = this.#present(name, fallback);
    if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max)
      return value;
    throw this.error(name, `must be an integer from ${min} to ${max}`);
  }

  /** Milliseconds since the Unix epoch. */
  time(name: string, fallback?: number): number {
    return this.integer(name, 0, 8.64e15, fallback);
  }

  flag(name: string): boolean {
    const value = this.get(name) ?? false;
    if (typeof value !== "boolean") throw this.error(name, "must be true or false");
    return value;
  }

  oneOf<Choice extends string>(
    name: string,
    choices: readonly Choice[],
    fallback?: Choice,
  ): Choice {
    const value = this.get(name) ?? fallback;
    if (choices.includes(value as Choice)) return value as Choice;
    throw this.error(name, `must be one of ${choices.join(", ")}`);
  }

  list<Item>(name: string, max: number, read: (item: unknown, path: string) => Item): Item[] {
    const value = this.get(name) ?? [];
    if (!Array.isArray(value)) throw this.error(name, "must be a list");
    if (value.length > max) throw this.error(name, `must have at most ${max} items`);
    return value.map((item, at) => read(item, `${this.pathOf(name)}[${at}]`));
  }

  textMap(name: string): Record<string, string> {
    const value = this.get(name) ?? {};
    if (!isObject(value)) throw this.error(name, "must be an object with string values");
    const entries = Object.entries(value);
    if (entries.length > MAX_MAP_ENTRIES)
      throw this.error(name, `must have at most ${MAX_MAP_ENTRIES} entries`);
    const path = this.pathOf(name);
    return Object.fromEntries(
      entries.map(([key, item]) => [checkText(path, key), checkText(`${path}.${key}`, item)]),
    );
  }

  /**
   * Throws if the object has a field that has not been read. Call this last, and only for user
   * input, because a stored value may come from a newer release.
   */
  rejectUnknown(): void {
    const unknown = Object.keys(this.#object).find((name) => !this.#known.has(name));
    if (unknown !== undefined)
      throw this.error(unknown, `is not a known field; expected ${[...this.#known].join(", ")}`);
  }

  #present(name: string, fallback: unknown): unknown {
    const value = this.get(name) ?? fallback;
    if (value === undefined) throw this.error(name, "is required");
    return value;
  }
}

export function checkText(path: string, value: unknown): string {
  if (typeof value !== "string") throw invalid(`${path} must be a string`);
  if (value.length > MAX_TEXT_LENGTH)
    throw invalid(`${path} must have at most ${MAX_TEXT_LENGTH} characters`);
  return value;
}
