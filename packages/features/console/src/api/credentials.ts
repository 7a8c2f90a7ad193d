/**
 * The auth token. It is kept in sessionStorage, so it survives a reload and is discarded when the tab
 * closes. Unlike a cookie, it is never sent automatically.
 */

import { signal } from "@preact/signals";

/** Includes the path, because one reverse proxy can serve the consoles of several clusters. */
const storageKey = () => `kvorum.token ${new URL(".", location.href).pathname}`;

function loadToken(): string | null {
  try {
    return sessionStorage.getItem(storageKey());
  } catch {
    // The browser blocks storage, so there is no earlier token.
    return null;
  }
}

export function storeToken(value: string | null): void {
  try {
    if (value === null) sessionStorage.removeItem(storageKey());
    else sessionStorage.setItem(storageKey(), value);
  } catch (error) {
    console.warn("cannot store the token, so a reload will sign you out", error);
  }
}

let token = loadToken();
let waiting: (() => void)[] = [];

/** True from a 401 response until the user has signed in. */
export const needsSignIn = signal(false);

export const currentToken = (): string | null => token;

/** Sets the token, and resumes the requests that are waiting in `nextToken`. */
export function setToken(value: string | null): void {
  token = value;
  storeToken(value);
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
