/**
 * Reads a JSON object as Consul does: field names are case-insensitive, and null is treated as
 * absent.
 */

import { parseDuration, ValueError } from "@kvorum/base";
import { isObject } from "@kvorum/catalog";
import { httpError, unsupported } from "../errors.ts";

/**
 * Normalizes a field name. Consul also accepts the snake_case names that its configuration files
 * use.
 */
export const fieldName = (name: string): string =>
  supportedNames.get(name) ?? name.toLowerCase().replaceAll("_", "");

/** The normalized forms of the names that the routes have looked up. Clients cannot add any. */
const supportedNames = new Map<string, string>();

const MAX_UNSET_DEPTH = 3;

const isZero = (value: unknown): boolean => !value || (Array.isArray(value) && value.length === 0);

/**
 * Client libraries send the zero value of every field that the application has not set. An empty
 * `SidecarService` is not a zero value: it requests a sidecar with the default settings.
 */
export function isUnset(value: unknown, depth = 0): boolean {
  if (!isObject(value) || depth === MAX_UNSET_DEPTH) return isZero(value);
  return Object.entries(value).every(([name, field]) =>
    fieldName(name) === "sidecarservice" ? isZero(field) : isUnset(field, depth + 1),
  );
}

/** Replaces each null in a map of strings with "", as Go does. The caller validates the result. */
export function withEmptyStrings(map: unknown): unknown {
  if (!isObject(map)) return map;
  return Object.fromEntries(Object.entries(map).map(([key, value]) => [key, value ?? ""]));
}

export class BodyFields {
  readonly #path: string;
  /** The fields that have not been read, by normalized name. */
  readonly #unread = new Map<string, { readonly name: string; readonly value: unknown }>();

  /** @param path - the name of the object in error messages; empty for the body itself. */
  constructor(object: unknown, path = "") {
    if (!isObject(object))
      throw httpError(400, `Request decode failed: ${path || "the body"} must be a JSON object`);
    this.#path = path === "" ? "" : `${path}.`;
    for (const name of Object.keys(object))
      this.#unread.set(fieldName(name), { name, value: object[name] });
  }

  /** Each field can be read only once. */
  take(name: string): unknown {
    const normalized = supportedNames.getOrInsertComputed(name, fieldName);
    const field = this.#unread.get(normalized);
    if (field !== undefined) this.#unread.delete(normalized);
    return field?.value ?? undefined;
  }

  string(name: string): string {
    const value = this.take(name) ?? "";
    if (typeof value !== "string") throw this.invalid(name, "a string");
    return value;
  }

  boolean(name: string): boolean {
    const value = this.take(name) ?? false;
    if (typeof value !== "boolean") throw this.invalid(name, "true or false");
    return value;
  }

  integer(name: string, max: number): number {
    const value = this.take(name) ?? 0;
    if (typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= max)
      return value;
    throw this.invalid(name, `an integer from 0 to ${max}`);
  }

  list(name: string): readonly unknown[] {
    const value = this.take(name) ?? [];
    if (!Array.isArray(value)) throw this.invalid(name, "a list");
    return value;
  }

  strings(name: string): string[] {
    const items = this.list(name);
    if (items.every((item) => typeof item === "string")) return [...(items as string[])];
    throw this.invalid(name, "a list of strings");
  }

  /** Accepts fields that have no effect in Consul either, such as those that it only returns. */
  skip(...names: readonly string[]): void {
    for (const name of names) this.take(name);
  }

  /** Reads a Go duration or a number of nanoseconds. Returns 0 if the field is absent. */
  durationMs(name: string): number {
    const value = this.take(name) || 0;
    try {
      const nanoseconds = typeof value === "string" ? Number(parseDuration(value)) : value;
      if (typeof nanoseconds === "number" && nanoseconds >= 0) return Math.ceil(nanoseconds / 1e6);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
    }
    throw this.invalid(name, 'a duration such as "10s"');
  }

  /**
   * Call this after reading all supported fields.
   * @throws Problem if an unread field is set, so that no field is silently ignored.
   */
  rejectUnread(): void {
    for (const [normalized, { name, value }] of this.#unread) {
      const isDefaultTenant =
        ["namespace", "partition"].includes(normalized) && value === "default";
      if (!isUnset(value) && !isDefaultTenant)
        throw unsupported(`The field ${JSON.stringify(this.#path + name.slice(0, 64))}`);
    }
  }

  invalid(name: string, expected: string): Error {
    return httpError(400, `Request decode failed: ${this.#path}${name} must be ${expected}`);
  }
}
