/**
 * Hashes and verifies passwords off the main thread with limited concurrency
 * (docs/spec/reliability.md 11). A client that floods the server with logins slows down without
 * blocking the WAL or other clients.
 *
 * Hashes use Go's bcrypt format ($2a$), so that etcd members can verify them.
 */

import { createHmac, randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import { utf8ToBytes } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { PasswordHasher } from "@kvorum/store";
import type * as bcryptLibrary from "@node-rs/bcrypt";
import {
  MAX_CONCURRENT_PASSWORDS,
  MAX_PASSWORD_BYTES,
  MAX_REMEMBERED_PASSWORDS,
  MAX_WAITING_PASSWORDS,
} from "./limits.ts";

let loaded: typeof bcryptLibrary | null = null;

/** Loads bcrypt lazily, because most members never handle a password. */
function bcrypt(): typeof bcryptLibrary {
  loaded ??= createRequire(import.meta.url)("@node-rs/bcrypt") as typeof bcryptLibrary;
  return loaded;
}

/**
 * Converts the library's $2b$ prefix to Go's $2a$. The two are equivalent for passwords of up to 72
 * bytes.
 */
function asGoWrites(hash: string): string {
  return `$2a${hash.slice("$2b".length)}`;
}

/**
 * The expensive hash function. Production uses bcrypt; tests and the simulator supply their own.
 */
export interface PasswordAlgorithm {
  hash(password: string): Promise<string>;
  verify(password: string, hash: string): Promise<boolean>;
}

/** @param options.cost - the logarithm of the number of rounds, from 4 to 31. */
export function bcryptAlgorithm({ cost }: { cost: number }): PasswordAlgorithm {
  return {
    hash: async (password) => asGoWrites(await bcrypt().hash(password, cost)),
    verify: (password, hash) => bcrypt().verify(password, hash),
  };
}

/**
 * Hashes the plaintext passwords that etcd 3.4 members write to the log. Runs synchronously on the
 * main thread, because apply waits for the result.
 */
export function bcryptHasher({ cost }: { cost: number }): PasswordHasher {
  return {
    hash: (password) => utf8ToBytes(asGoWrites(bcrypt().hashSync(password, cost))),
  };
}

/** The call that is waiting for a result. If the call closes, its queued work is dropped. */
export interface PasswordCall {
  readonly isOpen: boolean;
}

export class Passwords {
  readonly #algorithm: PasswordAlgorithm;
  readonly #waiting: (() => void)[] = [];
  #running = 0;
  /** A keyed hash of each (bcrypt hash, password) pair that is known to match. */
  readonly #remembered = new Set<string>();
  #secret: Buffer | null = null;
  /** A dummy hash against which the passwords of unknown users are verified. Created lazily. */
  #decoy: Promise<string> | null = null;

  constructor(algorithm: PasswordAlgorithm) {
    this.#algorithm = algorithm;
  }

  /**
   * Resolves with the hash to store, or with null if the call closed first. Rejects with a
   * RequestError: PasswordTooLong or TooManyRequests.
   */
  hash(password: string, call: PasswordCall): Promise<string | null> {
    if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
      return Promise.reject(new RequestError("PasswordTooLong"));
    }
    return this.#enqueue(call, () => this.#algorithm.hash(password));
  }

  /**
   * Resolves with whether the password matches, or with null if the call closed first. `stored` is
   * null for an unknown user. Verification takes the same time for known and unknown users. Rejects
   * with RequestError TooManyRequests.
   */
  verify(password: string, stored: string | null, call: PasswordCall): Promise<boolean | null> {
    return this.#enqueue(call, async () => {
      if (stored !== null) return this.#algorithm.verify(password, stored);
      this.#decoy ??= this.#algorithm.hash("");
      await this.#algorithm.verify(password, await this.#decoy);
      return false;
    });
  }

  /**
   * Like `verify`, for APIs that receive the password with every request. A correct password is
   * cached, so `isRemembered` accepts it until the stored hash changes. If `hash` is empty or
   * malformed, no password matches.
   */
  async verifyAndRemember(
    password: string,
    hash: string,
    call: PasswordCall,
  ): Promise<boolean | null> {
    const isCorrect = await this.verify(password, hash || null, call).catch((error: unknown) => {
      if (error instanceof RequestError) throw error;
      return false;
    });
    if (isCorrect !== true) return isCorrect;
    if (this.#remembered.size >= MAX_REMEMBERED_PASSWORDS) this.#remembered.clear();
    this.#remembered.add(this.#fingerprint(password, hash));
    return true;
  }

  isRemembered(password: string, hash: string): boolean {
    return this.#remembered.has(this.#fingerprint(password, hash));
  }

  #fingerprint(password: string, hash: string): string {
    this.#secret ??= randomBytes(32);
    return createHmac("sha256", this.#secret).update(`${hash}\0${password}`).digest("base64");
  }

  #enqueue<Result>(call: PasswordCall, work: () => Promise<Result>): Promise<Result | null> {
    if (this.#waiting.length >= MAX_WAITING_PASSWORDS) {
      return Promise.reject(new RequestError("TooManyRequests"));
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => {
        if (!call.isOpen) {
          resolve(null);
          return;
        }
        this.#running++;
        work()
          .then(resolve, reject)
          .finally(() => {
            this.#running--;
            this.#startWaiting();
          });
      });
      this.#startWaiting();
    });
  }

  #startWaiting(): void {
    while (this.#running < MAX_CONCURRENT_PASSWORDS) {
      const start = this.#waiting.shift();
      if (start === undefined) return;
      start();
    }
  }
}
