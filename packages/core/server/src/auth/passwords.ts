/**
 * Hashes and verifies passwords off the main thread with limited concurrency
 * (docs/spec/reliability.md 11). A client that floods the server with logins slows down without
 * blocking the WAL or other clients.
 *
 * A repeated correct password costs no hash, and a guess always does. A client that could query the
 * cache without queueing would cancel each miss and guess at network speed. The cache is therefore
 * consulted only in a hashing slot, and a miss keeps its slot for a whole hash.
 *
 * Hashes use Go's bcrypt format ($2a$), so that etcd members can verify them.
 */

import { createHmac, randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import {
  BoundedMap,
  CallerQueue,
  type EventLoop,
  MEMBER_REQUESTER,
  type QueuedWork,
  type QueueStatus,
  type Requester,
  Scheduler,
  utf8ToBytes,
} from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { PasswordHasher } from "@kvorum/store";
import type * as bcryptLibrary from "@node-rs/bcrypt";
import {
  MAX_CONCURRENT_PASSWORDS,
  MAX_PASSWORD_BYTES,
  MAX_PASSWORDS_PER_CONNECTION,
  MAX_REMEMBERED_PASSWORDS,
  MAX_WAITING_PASSWORD_BYTES,
  MAX_WAITING_PASSWORDS,
  PASSWORD_START_COST_MS,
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
  /** Whether `hash` is weaker than a new hash would be. Default: false. */
  isWeak?(hash: string): boolean;
}

/** @param options.cost - the logarithm of the number of rounds, from 4 to 31. */
export function bcryptAlgorithm({ cost }: { cost: number }): PasswordAlgorithm {
  return {
    hash: async (password) => asGoWrites(await bcrypt().hash(password, cost)),
    verify: (password, hash) => bcrypt().verify(password, hash),
    isWeak: (hash) => Number(hash.split("$")[2]) < cost,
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
  readonly requester: Requester;
  /** An object that all calls of one connection share. */
  readonly connection?: object | undefined;
  /** The size of the request that stays in memory while the call waits, besides its password. */
  readonly heldBytes?: number;
}

interface Job extends QueuedWork {
  /** Returns the hashing that occupies the slot, or null if none is needed. */
  start(): Promise<unknown> | null;
  /** Fails the job after it has been evicted from a full queue. */
  reject(): void;
}

export class Passwords {
  readonly #algorithm: PasswordAlgorithm;
  readonly #scheduler: Scheduler;
  readonly #waiting: CallerQueue<Job>;
  #waitingBytes = 0;
  #running = 0;
  /** A keyed hash of each (bcrypt hash, password) pair that is known to match. */
  readonly #remembered = new BoundedMap<string, true>({ maxCount: MAX_REMEMBERED_PASSWORDS });
  /** For each connection, the fingerprints of the passwords that it has proved, by bcrypt hash. */
  readonly #proofs = new WeakMap<object, BoundedMap<string, string>>();
  #secret: Buffer | null = null;
  /** A dummy hash against which the passwords of unknown users are verified. Created lazily. */
  #decoy: Promise<string> | null = null;

  constructor(algorithm: PasswordAlgorithm, loop: EventLoop) {
    this.#algorithm = algorithm;
    this.#scheduler = Scheduler.of(loop);
    this.#waiting = new CallerQueue(loop.clock);
  }

  /** The bytes of the waiting work, and the hashing slots in use. */
  get usage(): { readonly bytes: number; readonly slots: number } {
    return { bytes: this.#waitingBytes, slots: this.#running };
  }

  get queue(): QueueStatus {
    return this.#waiting;
  }

  /**
   * Resolves with the hash to store, or with null if the call closed first. Rejects with a
   * RequestError: PasswordTooLong or TooManyRequests.
   * @param stored - the user's current hash. It is returned if it matches, so that every member can
   *   see that the password is unchanged.
   */
  hash(password: string, call: PasswordCall, stored = ""): Promise<string | null> {
    if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
      return Promise.reject(new RequestError("PasswordTooLong"));
    }
    const algorithm = this.#algorithm;
    if (stored === "" || algorithm.isWeak?.(stored) === true)
      return this.#enqueue(password, call, () => algorithm.hash(password));
    return this.#enqueue(password, call, async () => {
      // A malformed hash matches no password, and must be replaceable.
      const isSame = await algorithm.verify(password, stored).catch(() => false);
      return isSame ? stored : await algorithm.hash(password);
    });
  }

  /**
   * Verifies the password of a login. Resolves with whether it matches, or with null if the call
   * closed first. `stored` is null for an unknown user. A wrong password takes the same time for
   * known and unknown users. Rejects with RequestError TooManyRequests.
   */
  verify(password: string, stored: string | null, call: PasswordCall): Promise<boolean | null> {
    return this.#match("login", password, stored, call);
  }

  /**
   * Like `verify`, for APIs that receive the password with every request. If `hash` is empty or
   * malformed, no password matches.
   * @param catchUp - awaited after a miss and before the password is cached, so that the caller can
   *   check whether `hash` is current. Hits skip it, so logins have a separate cache.
   */
  verifyBasic(
    password: string,
    hash: string,
    call: PasswordCall,
    catchUp?: () => Promise<unknown>,
  ): Promise<boolean | null> {
    return this.#match("basic", password, hash || null, call, catchUp).catch((error: unknown) => {
      if (error instanceof RequestError) throw error;
      return false;
    });
  }

  async #match(
    cache: "login" | "basic",
    password: string,
    stored: string | null,
    call: PasswordCall,
    catchUp?: () => Promise<unknown>,
  ): Promise<boolean | null> {
    const account = `${cache} ${stored ?? ""}`;
    const fingerprint = this.#fingerprint(account, password);
    const { connection, heldBytes = 0 } = call;
    const proofs = connection && this.#proofs.get(connection);
    if (proofs?.get(account) === fingerprint) return true;
    // The clients of a proxy share its connections, and one of them has just learned that a guess
    // is wrong. That guess is hashed even if it is canceled, and the next one has to queue.
    const payer =
      proofs?.delete(account) === true
        ? { isOpen: true, requester: MEMBER_REQUESTER, heldBytes }
        : call;
    const match = await this.#enqueue<boolean | "cached">(password, payer, () =>
      this.#remembered.has(fingerprint) ? "cached" : this.#compute(password, stored),
    );
    if (typeof match === "boolean" && catchUp !== undefined) await catchUp();
    if (match === null || match === false) return match;
    this.#remembered.set(fingerprint, true);
    if (connection !== undefined) {
      this.#proofs
        .getOrInsertComputed(
          connection,
          () => new BoundedMap({ maxCount: MAX_PASSWORDS_PER_CONNECTION }),
        )
        .set(account, fingerprint);
    }
    return true;
  }

  async #compute(password: string, stored: string | null): Promise<boolean> {
    if (stored !== null) return this.#algorithm.verify(password, stored);
    this.#decoy ??= this.#algorithm.hash("");
    await this.#algorithm.verify(password, await this.#decoy);
    return false;
  }

  #fingerprint(account: string, password: string): string {
    this.#secret ??= randomBytes(32);
    const input = `${account.length} ${account}${password}`;
    return createHmac("sha256", this.#secret).update(input).digest("base64");
  }

  /** Calls `work` in a hashing slot. If it returns a promise, the slot is held until that settles. */
  #enqueue<Result>(
    password: string,
    call: PasswordCall,
    work: () => Result | Promise<Result>,
  ): Promise<Result | null> {
    const bytes = Buffer.byteLength(password) + (call.heldBytes ?? 0);
    if (this.#isFull(bytes)) this.#waiting.dropAbandoned();
    while (this.#isFull(bytes)) {
      const evicted = this.#waiting.evict();
      if (evicted === null) return Promise.reject(new RequestError("TooManyRequests"));
      evicted.reject();
    }
    this.#waitingBytes += bytes;
    return new Promise((resolve, reject) => {
      this.#waiting.push({
        hasLeft: () => !call.isOpen,
        mayHaveLeft: () => call.requester.mayHaveLeft,
        reject: () => {
          this.#waitingBytes -= bytes;
          reject(new RequestError("TooManyRequests"));
        },
        drop: () => {
          this.#waitingBytes -= bytes;
          resolve(null);
        },
        start: () => {
          this.#waitingBytes -= bytes;
          const result = work();
          resolve(result);
          return result instanceof Promise ? result : null;
        },
      });
      this.#startWaiting();
    });
  }

  #isFull(bytes: number): boolean {
    const { length } = this.#waiting;
    const isTooLarge = length > 0 && this.#waitingBytes + bytes > MAX_WAITING_PASSWORD_BYTES;
    return length >= MAX_WAITING_PASSWORDS || isTooLarge;
  }

  #startWaiting(): void {
    if (this.#canStart) this.#scheduler.run("connections", this.#startNext);
  }

  get #canStart(): boolean {
    return this.#running < MAX_CONCURRENT_PASSWORDS && this.#waiting.length > 0;
  }

  readonly #startNext = (): boolean => {
    if (!this.#canStart) return false;
    const hashing = this.#waiting.take()?.start();
    this.#scheduler.charge(PASSWORD_START_COST_MS);
    if (hashing) {
      this.#running++;
      // The job's own promise reports a failure.
      hashing.then(this.#releaseSlot, this.#releaseSlot);
    }
    return this.#canStart;
  };

  readonly #releaseSlot = (): void => {
    this.#running--;
    this.#startWaiting();
  };
}
