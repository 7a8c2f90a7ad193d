/** Uses one kind of client as an application would, and counts what goes wrong. */

import assert from "node:assert/strict";
import { type Etcd, type Lease, Mutex } from "@kvorum/library";
import { HANG_LIMIT_MS, messageOf, pause, until } from "@kvorum/testkit";
import type { MatrixClient } from "./client.ts";
import { eventually } from "./eventually.ts";

/** The key that is written regularly through a healthy member. */
export const TICK_KEY = "tick";
export const LOCK_TTL_SECONDS = 600;
export const LEASES_COUNT = 3;
const LEASE_TTL_SECONDS = 10;
/** The time that the key of a failed or canceled wait has to disappear, before it counts as blocked. */
const WITHDRAWAL_MS = 6000;

export const METRICS = [
  "failed calls",
  // From the start of the fault to the start of the last call that failed.
  "outage seconds",
  "expired leases",
  "silent watch seconds",
  // After healing, but before the application has cleaned up.
  "blocked locks",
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
  #pendingWaits = 0;
  #watchState = "open";

  constructor(name: string, admin: Etcd, caller: MatrixClient, subscriber: MatrixClient) {
    this.name = name;
    this.#admin = admin;
    this.#caller = caller;
    this.#subscriber = subscriber;
  }

  /** @param holder - the lease that holds the locks first. */
  async start(holder: Lease): Promise<void> {
    void this.#subscriber
      .watch(TICK_KEY, (version) => this.#versions.push(version))
      .then(() => "closed", messageOf)
      .then((state) => (this.#watchState = state));
    await this.#caller.lease(`session/${this.name}`, LOCK_TTL_SECONDS);
    for (const lock of LOCKS) {
      await new Mutex(this.#admin, this.#nameOf(lock)).acquire({ lease: holder });
      this.#pendingWaits++;
      void this.#wait(lock).then(async () => {
        if (lock === "retried" && !this.#held.has(lock)) await this.#wait(lock);
        this.#pendingWaits--;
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

  /** Call while the first holder still has the locks. */
  assertHoldsNoLock(): void {
    assert.deepEqual([...this.#held], [], `${this.name}: a lock had two holders`);
  }

  /**
   * Call after healing. Rejects on a safety violation, and unless the client can write, receive
   * `tickVersion` and clear its locks.
   */
  async recover(tickVersion: number): Promise<Outcome> {
    const { name } = this;
    const versions = this.#versions;
    await Promise.all(this.#calls);
    await eventually(`a write of ${name}`, () => this.#caller.put(`healed/${name}`));
    await eventually(`the watch of ${name}`, () =>
      assert.ok(versions.at(-1)! >= tickVersion, `at ${versions.at(-1)}: ${this.#watchState}`),
    );
    const blockedCount = await this.#clearLocks();
    assert.deepEqual(
      versions,
      versions.map((_, index) => versions[0]! + index),
      `${name}: the watch had a gap or a repeated event`,
    );
    return {
      failures: this.#failures,
      counts: {
        "failed calls": this.#failures.length,
        "outage seconds": Math.ceil(Math.max(0, ...this.#failures.map(({ atMs }) => atMs)) / 1000),
        "expired leases": LEASES_COUNT - (await this.#count(`lease/${name}`)),
        "silent watch seconds": Math.round(this.#silentMs / 1000),
        "blocked locks": blockedCount,
      },
    };
  }

  /** Retries the failed waits and withdraws the canceled one. Returns how many locks were blocked. */
  async #clearLocks(): Promise<number> {
    const options = { what: `the locks of ${this.name}`, intervalMs: 250 };
    await until(() => this.#pendingWaits === 0, options);
    const deadlineMs = performance.now() + WITHDRAWAL_MS;
    let blockedCount = await this.#countBlocked();
    while (blockedCount > 0 && performance.now() < deadlineMs) {
      await pause(1000);
      blockedCount = await this.#countBlocked();
    }
    for (const lock of LOCKS.filter((one) => !this.#held.has(one))) {
      const name = this.#nameOf(lock);
      await eventually(name, async () => {
        if (lock === "canceled") await this.#caller.withdraw?.(name);
        else {
          await this.#caller.lock(name, AbortSignal.timeout(HANG_LIMIT_MS));
          this.#held.add(lock);
        }
      });
    }
    await until(async () => (await this.#countBlocked()) === 0, options);
    return blockedCount;
  }

  /** Rejects if a held lock has no key, because the next client would also acquire it. */
  async #countBlocked(): Promise<number> {
    let count = 0;
    for (const lock of LOCKS) {
      const hasKey = (await this.#count(this.#nameOf(lock))) > 0;
      if (this.#held.has(lock)) assert.ok(hasKey, `${this.#nameOf(lock)} is held without a key`);
      else if (hasKey) count++;
    }
    return count;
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
