/**
 * The auth token. It is kept in sessionStorage, so it survives a reload and is discarded when the tab
 * closes. Unlike a cookie, it is never sent automatically.
 */

import { signal } from "@preact/signals";

/** Includes the path, because one reverse proxy can serve the consoles of several clusters. */
const storageKey = (name: string) => `kvorum.${name} ${new URL(".", location.href).pathname}`;

function load(name: string): string | null {
  try {
    return sessionStorage.getItem(storageKey(name));
  } catch {
    // The browser blocks storage, so nothing was stored.
    return null;
  }
}

function store(name: string, value: string | null): void {
  try {
    if (value === null) sessionStorage.removeItem(storageKey(name));
    else sessionStorage.setItem(storageKey(name), value);
  } catch (error) {
    console.warn(`cannot store the ${name}, so a reload will discard it`, error);
  }
}

export const storeToken = (value: string | null): void => store("token", value);

/** Why the previous token may still be valid. It is kept until the next sign-in. */
export const signOutWarning = (): string | null => load("sign-out warning");
export const storeSignOutWarning = (text: string | null): void => store("sign-out warning", text);

let token = load("token");
let waiting: (() => void)[] = [];

/** True from a 401 response until the user has signed in. */
export const needsSignIn = signal(false);

export const currentToken = (): string | null => token;

/** Sets the token, and resumes the requests that are waiting in `nextToken`. */
export function setToken(value: string | null): void {
  token = value;
  storeToken(value);
  storeSignOutWarning(null);
  needsSignIn.value = false;
  for (const resume of waiting) resume();
  waiting = [];
}

/** Prompts for a sign-in, and resolves once the `rejected` token has been replaced. */
export async function nextToken(rejected: string | null): Promise<void> {
  if (token !== rejected) return;
  needsSignIn.value = true;
  await new Promise<void>((resolve) => waiting.push(resolve));
}
