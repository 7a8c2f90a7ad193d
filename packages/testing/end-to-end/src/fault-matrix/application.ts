/** Uses one kind of client as an application would, and counts what goes wrong. */

import assert from "node:assert/strict";
import { type Etcd, type Lease, Mutex } from "@kvorum/library";
import { messageOf, pause, until } from "@kvorum/testkit";
import type { MatrixClient } from "./client.ts";

/** The key that is written regularly through a healthy member. */
export const TICK_KEY = "tick";
export const LOCK_TTL_SECONDS = 600;
const LEASES_COUNT = 3;
const LEASE_TTL_SECONDS = 10;

export const METRICS = [
  "failed calls",
  "expired leases",
  "silent watch seconds",
  "blocked locks",
  "doubly held locks",
] as const;
export type Metric = (typeof METRICS)[number];

export interface Outcome {
  readonly counts: Record<Metric, number>;
  /** The failed calls, each with the time from the start of the fault to the start of the call. */
  readonly failures: { readonly atMs: number; readonly error: string }[];
}

/** The outcome of each application, by name. */
export type Outcomes = ReadonlyMap<string, Outcome>;

/** The application waits for three locks. It cancels two waits, and then retries one of them. */
const LOCKS = ["awaited", "canceled", "retried"] as const;
type Lock = (typeof LOCKS)[number];

export class Application {
  readonly name: string;
  readonly #admin: Etcd;
  readonly #caller: MatrixClient;
  /** A separate client, because calls would change the endpoints that its streams reconnect to. */
  readonly #subscriber: MatrixClient;
  readonly #waits = new Map<Lock, AbortController>();
  readonly #held = new Set<Lock>();
  readonly #calls: Promise<unknown>[] = [];
  readonly #failures: Outcome["failures"] = [];
  readonly #versions: number[] = [];
  #silentMs = 0;

  constructor(name: string, admin: Etcd, caller: MatrixClient, subscriber: MatrixClient) {
    this.name = name;
    this.#admin = admin;
    this.#caller = caller;
    this.#subscriber = subscriber;
  }

  /** @param holder - the lease that holds the locks first. */
  async start(holder: Lease): Promise<void> {
    // A closed watch shows as a silent one.
    void Promise.allSettled([
      this.#subscriber.watch(TICK_KEY, (version) => this.#versions.push(version)),
    ]);
    await this.#caller.lease(`session/${this.name}`, LOCK_TTL_SECONDS);
    for (const lock of LOCKS) {
      await new Mutex(this.#admin, this.#nameOf(lock)).acquire({ lease: holder });
      void this.#wait(lock).then(async () => {
        if (lock === "retried" && !this.#held.has(lock)) await this.#wait(lock);
      });
    }
    await until(
      async () =>
        this.#versions.length > 0 && (await this.#count(`lock/${this.name}`)) === 2 * LOCKS.length,
      { what: `the watch and the waiters of ${this.name}`, intervalMs: 1000 },
    );
  }

  /** Call just before the fault, so that a slow startup cannot expire the leases. */
  async startLeases(): Promise<void> {
    for (let index = 0; index < LEASES_COUNT; index++) {
      await this.#subscriber.lease(`lease/${this.name}/${index}`, LEASE_TTL_SECONDS);
      await pause(500);
    }
    await Promise.all([this.#caller.spread?.(), this.#subscriber.spread?.()]);
  }

  /** Starts a write or a read. */
  call(atMs: number): void {
    const count = this.#calls.length;
    const call =
      count % 4 < 2 ? this.#caller.put(`put/${this.name}/${count}`) : this.#caller.get(TICK_KEY);
    this.#calls.push(call.catch((error) => this.#failures.push({ atMs, error: messageOf(error) })));
  }

  /** Counts `durationMs` as silent unless the watch has received this version of TICK_KEY. */
  expectVersion(version: number, durationMs: number): void {
    if (this.#versions.at(-1)! < version) this.#silentMs += durationMs;
  }

  cancel(lock: Lock): void {
    this.#waits.get(lock)!.abort();
  }

  /** Rejects if the watch has had a gap or a repeated event. */
  async outcome(): Promise<Outcome> {
    await Promise.all(this.#calls);
    const versions = this.#versions;
    assert.deepEqual(
      versions,
      versions.map((_, index) => versions[0]! + index),
      `the events of ${this.name}`,
    );
    let [blocked, doublyHeld] = [0, 0];
    for (const lock of LOCKS) {
      const hasKey = (await this.#count(this.#nameOf(lock))) > 0;
      if (hasKey && !this.#held.has(lock)) blocked++;
      // Without the holder's key, the next client would also acquire the lock.
      if (!hasKey && this.#held.has(lock)) doublyHeld++;
    }
    return {
      failures: [...this.#failures],
      counts: {
        "failed calls": this.#failures.length,
        "expired leases": LEASES_COUNT - (await this.#count(`lease/${this.name}`)),
        "silent watch seconds": Math.round(this.#silentMs / 1000),
        "blocked locks": blocked,
        "doubly held locks": doublyHeld,
      },
    };
  }

  async #wait(lock: Lock): Promise<void> {
    const wait = new AbortController();
    this.#waits.set(lock, wait);
    try {
      await this.#caller.lock(this.#nameOf(lock), wait.signal);
      this.#held.add(lock);
    } catch (error) {
      if (!wait.signal.aborted)
        this.#failures.push({ atMs: 0, error: `${lock} lock: ${messageOf(error)}` });
    }
  }

  #nameOf(lock: Lock): string {
    return `lock/${this.name}/${lock}`;
  }

  #count(directory: string): Promise<number> {
    return this.#admin.count({ prefix: `${directory}/` });
  }
}
