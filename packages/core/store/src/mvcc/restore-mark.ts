/**
 * `meta/kvorumRestored`: the store was restored or recovered, so clients may know revisions that it
 * never had. docs/spec/disk-format.md 6.
 */

import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import type { Backend } from "../backend-port.ts";

export const RESTORE_MARK = "kvorumRestored";
const KEY = utf8ToBytes(RESTORE_MARK);

export function writeRestoreMark(backend: Pick<Backend, "put">): void {
  backend.put("meta", KEY, Uint8Array.of(1));
}

export function hasRestoreMark(backend: Pick<Backend, "get">): boolean {
  return backend.get("meta", KEY) !== undefined;
}

/**
 * `kvorum/restoreId` distinguishes two restores of one state, which have the same IDs. It is the request
 * ID of the first entry that published a member. No bbolt file contains it, so no restore inherits it.
 */
const ID_KEY = utf8ToBytes("restoreId");

export function writeRestoreId(backend: Pick<Backend, "put">, id: string): void {
  backend.put("kvorum", ID_KEY, utf8ToBytes(id));
}

export function readRestoreId(backend: Pick<Backend, "get">): string | null {
  const bytes = backend.get("kvorum", ID_KEY);
  return bytes === undefined ? null : bytesToUtf8(bytes);
}
