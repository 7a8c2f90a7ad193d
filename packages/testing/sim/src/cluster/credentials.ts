/**
 * The credentials of a simulated client: a user, a password and the latest token. Like etcd's
 * clients, a simulated client logs in again if its token is rejected. There is no token while auth
 * is disabled.
 */

import { type ErrorCode, errorTable, etcdserverpb } from "@kvorum/proto";
import type { Scheduler } from "../environment/scheduler.ts";
import type { ClientConnection } from "./calls.ts";

const LOGIN_TIMEOUT_MS = 1500;

const renewing: ReadonlySet<string> = new Set(
  (["InvalidAuthToken", "AuthOldRevision", "UserEmpty"] satisfies ErrorCode[]).map(
    (code) => errorTable[code].text,
  ),
);
const NO_METADATA: Readonly<Record<string, string>> = {};

export class Credentials {
  readonly user: string;
  readonly #scheduler: Scheduler;
  readonly #password: () => string;
  #metadata: Readonly<Record<string, string>> = NO_METADATA;
  #needsLogin = true;
  logins = 0;

  constructor(options: {
    readonly user: string;
    /** Returns the current password, which may change. */
    readonly password: () => string;
    readonly scheduler: Scheduler;
  }) {
    this.user = options.user;
    this.#password = options.password;
    this.#scheduler = options.scheduler;
  }

  /** Metadata for the next call. */
  get metadata(): Readonly<Record<string, string>> {
    return this.#metadata;
  }

  get needsLogin(): boolean {
    return this.#needsLogin;
  }

  /** Handles the error message of a failed call. Returns true if logging in again may help. */
  rejected(text: string): boolean {
    const isOfToken = [...renewing].some((known) => text.includes(known));
    if (isOfToken) this.#needsLogin = true;
    return isOfToken;
  }

  /** Logs in and calls `done`, whether or not the login succeeds. */
  login(connection: ClientConnection, done: () => void): void {
    let isOpen = true;
    const end = (token: string | null, isKnown: boolean): void => {
      if (!isOpen) return;
      isOpen = false;
      timer.cancel();
      this.#metadata = token === null ? NO_METADATA : { token };
      this.#needsLogin = !isKnown;
      done();
    };
    const timer = this.#scheduler.after(LOGIN_TIMEOUT_MS, () => end(null, false));
    const request = { name: this.user, password: this.#password() };
    connection.unary(
      "/etcdserverpb.Auth/Authenticate",
      etcdserverpb.encodeAuthenticateRequest(request),
      { timeoutMs: null },
      {
        responded: (message) => {
          this.logins++;
          end(etcdserverpb.decodeAuthenticateResponse(message).token, true);
        },
        failed: ({ message }) => end(null, message === errorTable.AuthNotEnabled.text),
        lost: () => end(null, false),
      },
    );
  }
}
