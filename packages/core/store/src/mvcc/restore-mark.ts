/**
 * `meta/kvorumRestored`: the store was restored or recovered, so clients may know revisions that it
 * never had. docs/spec/disk-format.md 6.
 */

import { utf8ToBytes } from "@kvorum/base";
import type { Backend } from "../backend-port.ts";

export const RESTORE_MARK = "kvorumRestored";
const KEY = utf8ToBytes(RESTORE_MARK);

export function writeRestoreMark(backend: Pick<Backend, "put">): void {
  backend.put("meta", KEY, Uint8Array.of(1));
}

export function hasRestoreMark(backend: Pick<Backend, "get">): boolean {
  return backend.get("meta", KEY) !== undefined;
}
