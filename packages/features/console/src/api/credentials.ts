/** The Bearer token. It is held only in memory, so reloading the page signs the user out. */

import { signal } from "@preact/signals";

let token: string | null = null;
let waiting: (() => void)[] = [];

/** True from a 401 response until the user has signed in. */
export const needsSignIn = signal(false);

export const currentToken = (): string | null => token;

/** Sets the token, and resumes the requests that are waiting in `nextToken`. */
export function setToken(value: string | null): void {
  token = value;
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
