/** The signed-in user and their permissions. */

import { signal } from "@preact/signals";
import { compareKeys, prefixEnd } from "../text/bytes.ts";
import { call, get } from "./client.ts";
import { setToken, storeSignOutWarning, storeToken } from "./credentials.ts";
import { Problem } from "./problem.ts";
import type { Me } from "./types.ts";

const SIGN_OUT_TIMEOUT_MS = 5000;

/**
 * The current session, or null until the first response arrives. Pages are rendered only after the
 * session has loaded, so they can use `me()`, which never returns null.
 */
export const session = signal<Me | null>(null);

/**
 * Returns the current session. A component that calls this function is rendered again when the
 * user's permissions change.
 */
export const me = (): Me => session.value!;

/** Changes with the user's read permissions. A view of keys uses it as its `key`, to discard its data. */
export const readScope = (): string =>
  JSON.stringify(me().isRoot || me().permissions.filter(({ read }) => read));

/** Whether the user may change members, users and other cluster settings through this member. */
export const canAdminister = (): boolean => me().isRoot && !me().readOnly;

/**
 * Reloads the session. Call this after a change to auth, users or roles. The console's shell also
 * calls it periodically.
 */
export async function refreshSession(): Promise<void> {
  const current = await get<Me>("me");
  if (JSON.stringify(current) !== JSON.stringify(session.peek())) session.value = current;
}

export async function signIn(user: string, password: string): Promise<void> {
  const json = { user, password };
  const { token } = await call<{ token: string }>("POST", "login", {
    json,
    isAnonymous: true,
    isRead: true,
  });
  setToken(token);
  await refreshSession();
}

/** Revokes and discards the token, and reloads the page to discard all data that was read with it. */
export async function signOut(): Promise<void> {
  storeToken(null);
  const warning = await revokeToken();
  // Only a user with the root role can change a password.
  const remedy = session.peek()?.isRoot
    ? "change your password on the Access page"
    : "ask an administrator to change your password";
  storeSignOutWarning(warning && `${warning} To revoke it now, ${remedy}.`);
  location.reload();
}

/** Returns a warning if the token may still be valid. */
async function revokeToken(): Promise<string | null> {
  try {
    const { stillValidOn } = await call<{ stillValidOn: string[] }>("POST", "logout", {
      promptsForSignIn: false,
      retries: false,
      timeoutMs: SIGN_OUT_TIMEOUT_MS,
    });
    if (stillValidOn.length === 0) return null;
    return `Your token stays valid on ${stillValidOn.join(", ")} until it expires.`;
  } catch (error) {
    if (error instanceof Problem && error.needsSignIn) return null;
    return "The member did not confirm the revocation, so your token may stay valid until it expires.";
  }
}

/**
 * Whether the user may write `key`. The console uses these checks only to hide controls; the member
 * enforces the permissions.
 */
export const canWrite = (key: string): boolean => canWriteRange(key, `${key}\0`);
export const canWriteAny = (): boolean =>
  !me().readOnly && (me().isRoot || me().permissions.some(({ write }) => write));
export const canWritePrefix = (prefix: string): boolean =>
  canWriteRange(prefix || "\0", prefixEnd(prefix));

function canWriteRange(start: string, end: string | undefined): boolean {
  const { readOnly, isRoot, permissions } = me();
  if (readOnly || isRoot) return !readOnly;
  const writable = permissions.filter(({ write }) => write);
  for (const { from, to } of writable.sort((a, b) => compareKeys(a.from, b.from))) {
    if (compareKeys(from, start) > 0) return false;
    if (to === undefined || (end !== undefined && compareKeys(to, end) >= 0)) return true;
    if (compareKeys(to, start) > 0) start = to;
  }
  return false;
}
