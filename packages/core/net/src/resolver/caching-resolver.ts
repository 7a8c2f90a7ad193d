/**
 * A caching host name resolver that is independent of the code that opens connections. Concurrent
 * callers share one lookup per name, and each lookup has a deadline.
 *
 * A cached name keeps working during a DNS outage: if a lookup is slow, fails or returns nothing
 * useful, the last good addresses are used. If a response omits the address of the last successful
 * connection, that address is kept as the last choice. The caller must verify that it reached the
 * right peer.
 */

import type { LookupAddress } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import { type Clock, messageOf, type TimerHandle, type Timers } from "@kvorum/base";
import {
  FRESH_MS,
  LOOKUP_DEADLINE_MS,
  MAX_REMEMBERED_NAMES,
  REMEMBERED_AFTER_MS,
} from "./limits.ts";
import { type ResolveName, systemNames } from "./system-names.ts";

type Waiter = (error: Error | null) => void;

interface Entry {
  /**
   * The resolved addresses, with the address in use first. The list is empty until the first
   * successful lookup.
   */
  addresses: readonly string[];
  /** The address of the last successful connection. */
  proven: string | null;
  respondedAtMs: number;
  /** Callers waiting for the in-flight lookup. Null if no lookup is in flight. */
  waiters: Set<Waiter> | null;
}

export class CachingResolver {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #resolve: ResolveName;
  readonly #entries = new Map<string, Entry>();

  /** @param ports - `resolve` defaults to the system's name resolution */
  constructor(ports: {
    readonly clock: Clock;
    readonly timers: Timers;
    readonly resolve?: ResolveName;
  }) {
    this.#clock = ports.clock;
    this.#timers = ports.timers;
    this.#resolve = ports.resolve ?? systemNames(ports.timers);
  }

  /**
   * A function for the `lookup` option of Node.js connections. It calls the callback once, always
   * asynchronously.
   */
  readonly lookup: LookupFunction = (name, options, callback) => {
    this.addresses(name).then(
      (addresses) => {
        const wanted = addresses.map(withFamily).filter(({ family }) => fits(family, options));
        const [first] = wanted;
        if (first === undefined) callback(noAddress(name, "no address of this family"), "");
        else if (options.all === true) callback(null, wanted);
        else callback(null, first.address, first.family);
      },
      (error: Error) => callback(error, ""),
    );
  };

  /**
   * Resolves to at least one address, best first. Rejects with a message meant for the operator.
   */
  async addresses(name: string): Promise<readonly string[]> {
    if (isIP(name) !== 0) return [name];
    const entry = this.#entryOf(name);
    const isFresh = this.#clock.monotonicMs() - entry.respondedAtMs < FRESH_MS;
    if (!isFresh) {
      const error = await this.#settled(name, entry);
      if (entry.addresses.length === 0) throw error ?? noAddress(name, "request timed out");
    }
    return entry.addresses;
  }

  /** Records a successful connection to `address`. */
  worked(name: string, address: string): void {
    const entry = this.#entries.get(name);
    if (entry !== undefined) entry.proven = address;
  }

  /**
   * Records a failed connection. If the name has several addresses, the next attempt uses the next
   * address.
   */
  failed(name: string): void {
    const entry = this.#entries.get(name);
    if (entry === undefined || entry.addresses.length < 2) return;
    const [first, ...others] = entry.addresses;
    entry.addresses = [...others, first!];
  }

  #entryOf(name: string): Entry {
    let entry = this.#entries.get(name);
    if (entry === undefined) {
      for (const oldest of this.#entries.keys()) {
        if (this.#entries.size < MAX_REMEMBERED_NAMES) break;
        this.#entries.delete(oldest);
      }
      entry = { addresses: [], proven: null, respondedAtMs: -Infinity, waiters: null };
      this.#entries.set(name, entry);
    }
    return entry;
  }

  /**
   * Waits for the lookup to finish. Resolves with the lookup's error, or with null on success. If
   * addresses are cached, may resolve before the lookup finishes.
   */
  #settled(name: string, entry: Entry): Promise<Error | null> {
    return new Promise((resolve) => {
      let timer: TimerHandle | null = null;
      const waiter: Waiter = (error) => {
        timer?.cancel();
        entry.waiters?.delete(waiter);
        resolve(error);
      };
      if (entry.waiters === null) {
        entry.waiters = new Set();
        this.#lookUp(name, entry);
      }
      entry.waiters.add(waiter);
      if (entry.addresses.length > 0) {
        timer = this.#timers.after(REMEMBERED_AFTER_MS, () => waiter(null));
      }
    });
  }

  #lookUp(name: string, entry: Entry): void {
    const end = new AbortController();
    const deadline = this.#timers.after(LOOKUP_DEADLINE_MS, () =>
      end.abort(new Error("request timed out")),
    );
    const settle = (error: Error | null): void => {
      deadline.cancel();
      const waiters = entry.waiters ?? [];
      entry.waiters = null;
      for (const waiter of waiters) waiter(error);
    };
    this.#resolve(name, end.signal).then(
      (response) => {
        entry.respondedAtMs = this.#clock.monotonicMs();
        entry.addresses = merged(entry, response);
        settle(null);
      },
      (error: unknown) => settle(noAddress(name, error)),
    );
  }
}

/**
 * Merges a lookup result into an entry. The address in use stays first if the result includes it.
 * The last working address is appended if the result omits it.
 */
function merged({ addresses, proven }: Entry, response: readonly string[]): readonly string[] {
  const current = addresses[0];
  if (current !== undefined && response.includes(current)) {
    return [current, ...response.filter((address) => address !== current)];
  }
  return proven === null || response.includes(proven) ? response : [...response, proven];
}

function withFamily(address: string): LookupAddress {
  return { address, family: isIP(address) };
}

function fits(family: number, options: Parameters<LookupFunction>[1]): boolean {
  const wanted = options.family ?? 0;
  return wanted === 0 || wanted === family || wanted === `IPv${family}`;
}

function noAddress(name: string, reason: unknown): Error {
  const text = messageOf(reason);
  const error = new Error(`lookup ${name}: ${text}`, { cause: reason });
  return Object.assign(error, { code: "ENOTFOUND" });
}
