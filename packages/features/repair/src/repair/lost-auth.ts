/** Prevents a repair from turning authentication off by losing the write that enabled it. */

import { CommandError, ExitCode } from "@kvorum/command-kit";
import type { Examination, StoreRecords } from "@kvorum/offline";
import { readAuth } from "../sources/partial-auth.ts";
import { mayLoseWrites, type Source } from "../sources/source.ts";

/** @throws CommandError if authentication is off in `result`, although a lost write may have enabled it. */
export function requireAuthKept(found: Examination, source: Source, result: StoreRecords): void {
  const { mayBeEnabled, hasRoot } = readAuth(result);
  if (mayBeEnabled || !mayLoseWrites(found, source)) return;
  const { index } = source.reach;
  const { store, lastAuthIndex } = found;
  const isOnInStore =
    store !== null &&
    (store.applied.index > index || !store.isAppliedExact) &&
    hasSignOfAuth(store.records);
  if (!hasRoot && !isOnInStore && lastAuthIndex <= index) return;
  throw new CommandError(
    ExitCode.Error,
    `authentication is off at index ${index}, but the lost writes may have enabled it, so nothing was written. To continue, pass --disable-auth, and keep clients away until you have enabled it again`,
  );
}

/** A store that is unreadable as a whole is not such a sign. */
function hasSignOfAuth(store: StoreRecords): boolean {
  const { mayBeEnabled, isKnown, hasRoot } = readAuth(store);
  return mayBeEnabled && (isKnown || hasRoot);
}
