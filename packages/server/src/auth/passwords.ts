/**
 * Hashing and verifying passwords, off the main thread and a few at a time
 * (docs/spec/reliability.md 11): a client that logs in without end gets slower, while the log and
 * everybody else go on.
 *
 * The hashes are bcrypt's text as Go writes it ($2a$), so that members of etcd can verify them.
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

/** Loaded with the first password: most members never see one. */
function bcrypt(): typeof bcryptLibrary {
  loaded ??= createRequire(import.meta.url)("@node-rs/bcrypt") as typeof bcryptLibrary;
  return loaded;
}

/** The library marks its hashes $2b$, Go $2a$; up to 72 bytes of password they are the same. */
function asGoWrites(hash: string): string {
  return `$2a${hash.slice("$2b".length)}`;
}

/** The slow part; production has bcrypt's, tests and the simulator their own. */
export interface PasswordAlgorithm {
  hash(password: string): Promise<string>;
  verify(password: string, hash: string): Promise<boolean>;
}

/** @param options.cost - 4 to 31: the logarithm of the rounds. */
export function bcryptAlgorithm({ cost }: { cost: number }): PasswordAlgorithm {
  return {
    hash: async (password) => asGoWrites(await bcrypt().hash(password, cost)),
    verify: (password, hash) => bcrypt().verify(password, hash),
  };
}

/**
 * For passwords that members of etcd 3.4 put into the log in clear: at once, on the main thread,
 * since apply waits for it.
 */
export function bcryptHasher({ cost }: { cost: number }): PasswordHasher {
  return {
    hash: (password) => utf8ToBytes(asGoWrites(bcrypt().hashSync(password, cost))),
  };
}

/** Someone's interest in the result; once closed, work that has not begun is dropped. */
export interface PasswordCall {
  readonly isOpen: boolean;
}

export class Passwords {
  readonly #algorithm: PasswordAlgorithm;
  readonly #waiting: (() => void)[] = [];
  #running = 0;
  /** Keyed hashes of the pairs of bcrypt hash and password that are known to match. */
  readonly #remembered = new Set<string>();
  #secret: Buffer | null = null;
  /** What unknown users are verified against; made when first needed. */
  #decoy: Promise<string> | null = null;

  constructor(algorithm: PasswordAlgorithm) {
    this.#algorithm = algorithm;
  }

  /**
   * Resolves with the text to store; null where the call ended first. Rejects with RequestError
   * PasswordTooLong, TooManyRequests.
   */
  hash(password: string, call: PasswordCall): Promise<string | null> {
    if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
      return Promise.reject(new RequestError("PasswordTooLong"));
    }
    return this.#enqueue(call, () => this.#algorithm.hash(password));
  }

  /**
   * Resolves with whether the password is the one; null where the call ended first. An unknown
   * user (`stored` null) takes as long as a known one. Rejects with RequestError TooManyRequests.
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
   * Like `verify`, for APIs that receive the password with every request. `isRemembered` then accepts a
   * correct password until its hash changes. No password matches a `hash` that is empty or malformed.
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
