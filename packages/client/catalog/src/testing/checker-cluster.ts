/** Real checkers and views on a simulated store, network and clock. */

import { type Random, SeededRandom, type Timers, utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { assignedChecker } from "../checking/assignment.ts";
import { Checker } from "../checking/checker.ts";
import type { HealthWrite } from "../checking/instance-monitor.ts";
import type { HealthState, ProbedCheck } from "../model/check.ts";
import { type DefinitionInput, parseDefinition } from "../model/definition.ts";
import { checkerKey, DEFAULT_LAYOUT, definitionKey, healthKey, listingKey } from "../model/keys.ts";
import type { CheckResult } from "../model/records.ts";
import { CatalogView, type KeyUpdate } from "../view/catalog-view.ts";

const LEASE_MS = 5000;
const RESIGNATION_MS = 60_000;
const MAX_LATENCY_MS = 20;

/**
 * A "partitioned" member can reach neither the store nor the targets. A "blind" member can reach
 * only the store.
 */
export type Condition = "up" | "killed" | "paused" | "partitioned" | "blind";

/** The instances all belong to the service `web`. */
export class CheckerCluster {
  readonly time = new FakeTime();
  readonly random: Random;
  readonly members: readonly SimulatedMember[];
  /** How each target responds, by instance ID. The default is passing. */
  readonly targets = new Map<string, HealthState | "hanging">();
  /** The view of a client that sees every commit immediately. */
  readonly view = new CatalogView(DEFAULT_LAYOUT);
  readonly keys = new Map<string, KeyUpdate>();
  revision = 1;
  /**
   * The number of writes. Includes writes whose conditions failed, because they also add a log
   * entry.
   */
  writeCount = 0;
  probeCount = 0;

  constructor(seed: number, memberCount: number) {
    this.random = new SeededRandom(seed);
    this.view.finishLoad(new Set(), 1);
    this.members = Array.from(
      { length: memberCount },
      (_, at) => new SimulatedMember(`m${at}`, this),
    );
    for (const member of this.members) member.start();
  }

  register(id: string, input: Partial<DefinitionInput> = {}): void {
    const definition = parseDefinition({ address: "a:1", checks: [{ type: "tcp" }], ...input });
    this.commit([[definitionKey({ service: "web", id }), JSON.stringify(definition)]]);
  }

  isListed(id: string): boolean {
    return this.keys.has(`services/web/${id}`);
  }

  /** Advances time by 50 ms at a time until `condition` holds, and returns the elapsed time. */
  async timeUntil(condition: () => boolean, limitMs = 600_000): Promise<number> {
    for (let elapsedMs = 0; elapsedMs <= limitMs; elapsedMs += 50) {
      if (condition()) return elapsedMs;
      await this.time.advanceSettled(50);
    }
    throw new Error(`the condition did not hold within ${limitMs} ms`);
  }

  /** A null value deletes the key, and undefined leaves it unchanged. */
  commit(changes: readonly (readonly [string, string | null | undefined])[]): void {
    const revision = ++this.revision;
    const updates = changes.flatMap(([key, value]): KeyUpdate[] => {
      if (value === undefined) return [];
      if (value === null) return [{ key, entry: null }];
      const createRevision = this.keys.get(key)?.entry?.createRevision ?? revision;
      return [
        { key, entry: { valueBytes: utf8ToBytes(value), revision, createRevision, lease: null } },
      ];
    });
    for (const update of updates) {
      if (update.entry === null) this.keys.delete(update.key);
      else this.keys.set(update.key, update);
    }
    this.view.apply(updates, revision);
    for (const member of this.members) member.receive(updates, revision);
  }

  write(checker: string, term: number, write: HealthWrite): void {
    this.writeCount++;
    const revisionOf = (key: string): number => this.view.revisionOfKey(key);
    if (revisionOf(checkerKey(checker)) !== term) return;
    if (revisionOf(definitionKey(write)) !== write.definitionRevision) return;
    if (revisionOf(healthKey(write)) !== write.healthRevision) return;
    const { isExpired } = write;
    this.commit([
      [definitionKey(write), isExpired ? null : undefined],
      [healthKey(write), isExpired ? null : write.health],
      [listingKey(DEFAULT_LAYOUT.prefix, write), isExpired ? null : write.listing],
    ]);
  }
}

export class SimulatedMember {
  readonly id: string;
  resignations = 0;
  readonly #cluster: CheckerCluster;
  #condition: Condition = "up";
  #view = new CatalogView(DEFAULT_LAYOUT);
  #checker: Checker | null = null;
  /**
   * Timer callbacks that are deferred until a pause ends, and messages that are deferred until any
   * kind of fault ends.
   */
  #deferred: (() => void)[] = [];
  /** The arrival time of the last message sent to this member. Messages are delivered in order. */
  #arrivalMs = 0;
  #expiry: { cancel(): void } | null = null;

  constructor(id: string, cluster: CheckerCluster) {
    this.id = id;
    this.#cluster = cluster;
  }

  /** @param leaseExtensionMs - how much longer than its TTL the lease lasts, as after an election. */
  fail(condition: Condition, leaseExtensionMs = 0): void {
    this.#condition = condition;
    if (condition === "killed") this.#checker?.stop();
    if (condition === "blind") return;
    this.#expiry = this.#cluster.time.after(LEASE_MS + leaseExtensionMs, () =>
      this.#cluster.commit([[checkerKey(this.id), null]]),
    );
  }

  /**
   * Ends the fault. All messages sent during a partition are then delivered, which is the worst
   * case.
   */
  heal(): void {
    const wasKilled = this.#condition === "killed";
    this.#condition = "up";
    this.#expiry?.cancel();
    for (const action of this.#deferred.splice(0)) action();
    if (wasKilled || !this.#cluster.view.checkers.has(this.id)) this.start();
  }

  start(): void {
    const cluster = this.#cluster;
    this.#checker?.stop();
    const record = { name: this.id, canProbe: true, ...DEFAULT_LAYOUT };
    cluster.commit([[checkerKey(this.id), JSON.stringify(record)]]);
    const term = cluster.revision;
    const view = new CatalogView(DEFAULT_LAYOUT);
    view.apply(cluster.keys.values(), term);
    view.finishLoad(new Set(cluster.keys.keys()), term);
    this.#view = view;
    this.#checker = new Checker({
      view,
      clock: cluster.time,
      timers: this.#timers,
      random: cluster.random,
      owns: (instance) => assignedChecker(instance, view.checkers) === this.id,
      probe: ({ id }, check) => this.#probe(id, check),
      isConnected: () =>
        new Promise((resolve) => {
          this.#timers.after(1000, () => resolve(false));
          this.#send(() => resolve(true));
        }),
      write: (write) =>
        new Promise((resolve) => this.#send(() => resolve(cluster.write(this.id, term, write)))),
      resign: () => new Promise((resolve) => this.#send(() => resolve(this.#resign()))),
    });
  }

  receive(updates: readonly KeyUpdate[], revision: number): void {
    const view = this.#view;
    const nowMs = this.#cluster.time.monotonicMs();
    this.#arrivalMs = Math.max(this.#arrivalMs, nowMs + this.#latencyMs());
    this.#send(() => view.apply(updates, revision), this.#arrivalMs - nowMs);
  }

  readonly #timers: Timers = {
    after: (delayMs, callback) => {
      let isCanceled = false;
      const run = (): void => void (isCanceled || callback());
      const timer = this.#cluster.time.after(delayMs, () =>
        this.#condition === "paused" ? this.#deferred.push(run) : run(),
      );
      return {
        cancel() {
          isCanceled = true;
          timer.cancel();
        },
      };
    },
    soon: (callback) => this.#timers.after(0, callback),
  };

  #latencyMs(): number {
    return 1 + this.#cluster.random.below(MAX_LATENCY_MS);
  }

  #send(deliver: () => void, delayMs = this.#latencyMs()): void {
    this.#cluster.time.after(delayMs, () => {
      if (this.#condition === "paused" || this.#condition === "partitioned")
        this.#deferred.push(deliver);
      else if (this.#condition !== "killed") deliver();
    });
  }

  #probe(id: string, { timeoutMs }: ProbedCheck): Promise<CheckResult> {
    const cluster = this.#cluster;
    cluster.probeCount++;
    const isCutOff = this.#condition === "partitioned" || this.#condition === "blind";
    const cutOff = cluster.random.below(2) === 0 ? "hanging" : "critical";
    const target = isCutOff ? cutOff : (cluster.targets.get(id) ?? "passing");
    return new Promise((resolve) => {
      this.#timers.after(target === "hanging" ? timeoutMs : this.#latencyMs(), () =>
        resolve({
          state: target === "hanging" ? "critical" : target,
          reason: `probe ${cluster.probeCount}`,
        }),
      );
    });
  }

  #resign(): boolean {
    const cluster = this.#cluster;
    if (![...cluster.view.checkers.keys()].some((id) => id !== this.id)) return false;
    this.resignations++;
    const checker = this.#checker;
    checker?.stop();
    cluster.commit([[checkerKey(this.id), null]]);
    this.#timers.after(RESIGNATION_MS, () => {
      if (this.#checker === checker && /up|blind/.test(this.#condition)) this.start();
    });
    return true;
  }
}
