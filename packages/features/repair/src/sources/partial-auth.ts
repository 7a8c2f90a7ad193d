/** Decides whether authentication is enabled in a store that has lost records. If in doubt, it is. */

import { utf8ToBytes } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import type { StoreRecords } from "@kvorum/offline";
import { loadBucket } from "@kvorum/offline";
import { isInGap } from "@kvorum/storage";

export const AUTH_ENABLED: Uint8Array = utf8ToBytes("authEnabled");
const ROOT = utf8ToBytes("root");

export function readAuth(store: StoreRecords): {
  isKnown: boolean;
  hasRoot: boolean;
  mayBeEnabled: boolean;
} {
  const [auth, users] = [loadBucket(store, "auth"), loadBucket(store, "authUsers")];
  const isKnown = !isInGap(auth.gaps, AUTH_ENABLED);
  const hasRoot = users.get(ROOT) !== undefined;
  // Authentication cannot be enabled without a root user.
  const mayBeEnabled = isKnown
    ? auth.get(AUTH_ENABLED)?.[0] === 1
    : hasRoot || isInGap(users.gaps, ROOT);
  return { isKnown, hasRoot, mayBeEnabled };
}

/** @throws CommandError if no administrator could log in, unless `mayDisable` is set. */
export function decideAuth(
  store: StoreRecords,
  mayDisable: boolean,
): { readonly isEnabled: boolean; readonly summary: string } {
  const { isKnown, hasRoot, mayBeEnabled } = readAuth(store);
  if (!mayBeEnabled)
    return { isEnabled: false, summary: "Authentication was off in the store, and stays off." };
  if (hasRoot) {
    return {
      isEnabled: true,
      summary: isKnown
        ? "Authentication stays on."
        : "Authentication is turned on, because its setting is lost and a root user exists.",
    };
  }
  if (mayDisable)
    return {
      isEnabled: false,
      summary: "AUTHENTICATION IS TURNED OFF. Keep clients away until you have enabled it again.",
    };
  throw new CommandError(
    ExitCode.Error,
    `authentication ${isKnown ? "is" : "may be"} enabled, but no root user is readable; to continue without authentication, pass --disable-auth`,
  );
}
