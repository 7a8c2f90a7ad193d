/** Reads that tolerate a missing permission or an invalid value. */

import { CHECKERS_PREFIX, type CheckerRecord, decodeChecker } from "@kvorum/catalog";
import { ClientError } from "@kvorum/transport";
import type { Entry } from "../entry.ts";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";

/** Returns the live checkers, or null if the caller may not read them. */
export async function readCheckers(
  store: Store<string>,
  options: CallOptions = {},
): Promise<CheckerRecord[] | null> {
  const entries = await unlessDenied(store.getAll({ prefix: CHECKERS_PREFIX }, options));
  return entries?.flatMap((entry) => tryDecode(entry, decodeChecker) ?? []) ?? null;
}

export async function unlessDenied<Result>(call: Promise<Result>): Promise<Result | null> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof ClientError && error.code === "PermissionDenied") return null;
    throw error;
  }
}

/**
 * Decodes an entry, or returns null if its value is invalid. `CatalogView` reports invalid values,
 * and a writer replaces them.
 */
export function tryDecode<Value>(
  entry: Entry | null | undefined,
  decode: (text: string) => Value,
): Value | null {
  try {
    return entry == null ? null : decode(entry.value);
  } catch {
    return null;
  }
}
