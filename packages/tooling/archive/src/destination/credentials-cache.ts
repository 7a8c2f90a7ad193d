/** Caches temporary credentials, and renews them before they expire. */

import type { Clock } from "@kvorum/base";

/** Credentials are renewed this long before they expire. */
const RENEWAL_MARGIN_MS = 5 * 60_000;
/** While the cached credentials are valid, their source is asked at most this often. */
const RENEWAL_INTERVAL_MS = 30_000;
/** Without valid credentials, a failure is returned again for this long. */
const FAILURE_TTL_MS = 1000;

export interface Expiring<Value> {
  readonly value: Value;
  /** Unix milliseconds, or Infinity. */
  readonly expiresMs: number;
}

export class CredentialsCache<Value> {
  readonly #load: () => Promise<Expiring<Value>>;
  readonly #clock: Clock;
  #cached: Expiring<Value> | null = null;
  #loading: Promise<Value> | null = null;
  /** The monotonic time at which the last load settled, and its error. */
  #last: { readonly atMs: number; readonly error?: unknown } = { atMs: Number.NEGATIVE_INFINITY };

  constructor(load: () => Promise<Expiring<Value>>, clock: Clock) {
    this.#load = load;
    this.#clock = clock;
  }

  /** Never waits for a renewal while the cached credentials are valid. */
  async get(): Promise<Value> {
    const cached = this.#cached;
    const remainingMs = (cached?.expiresMs ?? 0) - this.#clock.wallMs();
    const sinceLoadMs = this.#clock.monotonicMs() - this.#last.atMs;
    if (cached === null || remainingMs <= 0) {
      if ("error" in this.#last && sinceLoadMs < FAILURE_TTL_MS) throw this.#last.error;
      return await this.#renew();
    }
    if (remainingMs <= RENEWAL_MARGIN_MS && sinceLoadMs >= RENEWAL_INTERVAL_MS) {
      // If renewals keep failing, the error is reported once the credentials have expired.
      this.#renew().catch(() => {});
    }
    return cached.value;
  }

  /** Discards credentials that the server has rejected. */
  invalidate(): void {
    this.#cached = null;
  }

  #renew(): Promise<Value> {
    this.#loading ??= this.#load()
      .then(
        (loaded) => {
          this.#cached = loaded;
          this.#last = { atMs: this.#clock.monotonicMs() };
          return loaded.value;
        },
        (error: unknown) => {
          this.#last = { atMs: this.#clock.monotonicMs(), error };
          throw error;
        },
      )
      .finally(() => {
        this.#loading = null;
      });
    return this.#loading;
  }
}
