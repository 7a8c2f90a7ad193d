/**
 * Writes the retained copies of retention.ts, and removes a host 72 hours after it has failed, or
 * earlier if the copies are close to their memory limit. Every voter with the catalog or the Consul
 * API does this; the writes are conditional, so one succeeds.
 */

import type { Clock, Timers } from "@kvorum/base";
import { type CatalogChange, type CatalogView, DEFAULT_DEREGISTER_AFTER_MS } from "@kvorum/catalog";
import { localClient } from "@kvorum/feature-kit/local-client";
import type { Etcd } from "@kvorum/library";
import { type ExtensionHost, SharedKey } from "@kvorum/server/extension";
import { ClientError, pause } from "@kvorum/transport";
import { Wakeup } from "../../wakeup.ts";
import { sweepPeriodically } from "../leftover-keys.ts";
import { type RetentionWrite, retentionWrites } from "./retention.ts";

const RETRY_INTERVAL_MS = 2000;
const EXPIRY_CHECK_INTERVAL_MS = 60_000;
/** The writes of different hosts run concurrently up to this number, so that they share WAL syncs. */
const BATCH_WRITES = 256;
const KEEPER = new SharedKey<FailedHostKeeper>("failed host keeper");

/** Starts the member's keeper and its sweep of leftover keys, unless another extension has. */
export function keepFailedHosts(
  host: Omit<ExtensionHost, "flags" | "isSet">,
  view: CatalogView,
): void {
  if (host.provided(KEEPER).length > 0) return;
  const etcd = localClient(host, "system");
  const keeper = new FailedHostKeeper(view, etcd, {
    clock: host.clock,
    timers: host.timers,
    canWrite: () => !host.replica.status().isLearner,
    warn: (error) => host.log.warn("failed to record a host; retrying", { error }),
    evicting: (count) =>
      host.log.warn("removing the oldest failed hosts to stay within the catalog's memory limit", {
        count,
      }),
  });
  host.provide(KEEPER, keeper);
  host.run("retain failed hosts", () => keeper.run(host.stopping));
  host.run("delete leftover catalog keys", () => sweepPeriodically(host, etcd));
}

export interface KeeperPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly canWrite: () => boolean;
  readonly warn: (error: string) => void;
  readonly evicting: (count: number) => void;
}

export class FailedHostKeeper {
  readonly #view: CatalogView;
  readonly #etcd: Etcd;
  readonly #ports: KeeperPorts;
  readonly #wakeup: Wakeup;
  /** The nodes whose copies may be out of date. */
  readonly #pending = new Set<string>();
  /** When each failed node expires. The deadline is monotonic, so a clock jump does not move it. */
  readonly #expiries = new Map<
    string,
    { readonly failedAtMs: number; readonly deadlineMs: number }
  >();
  #lastError = "";

  /** The view must not be loaded yet. */
  constructor(view: CatalogView, etcd: Etcd, ports: KeeperPorts) {
    this.#view = view;
    this.#etcd = etcd;
    this.#ports = ports;
    this.#wakeup = new Wakeup(ports.timers);
    view.subscribe((change) => this.#noteChange(change));
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      if (this.#pending.size === 0) await this.#wakeup.wait(signal, EXPIRY_CHECK_INTERVAL_MS);
      this.#evict();
      for (const name of this.#expiries.keys()) if (this.#isExpired(name)) this.#pending.add(name);
      const names = [...this.#pending];
      let isComplete = true;
      while (names.length > 0 && !signal.aborted) {
        if (!(await this.#updateBatch(names, signal))) isComplete = false;
      }
      if (!isComplete) await pause(RETRY_INTERVAL_MS, signal, this.#ports.timers);
    }
  }

  /** Expires the hosts, so that their removal is completed even once there is enough space. */
  #evict(): void {
    const names = this.#view.failedHostsToEvict().filter((name) => !this.#isExpired(name));
    for (const name of names)
      this.#expiries.set(name, { ...this.#expiries.get(name)!, deadlineMs: -Infinity });
    if (names.length > 0) this.#ports.evicting(names.length);
  }

  /** Takes one batch of nodes from the end of `names`. Returns false if one of them must be retried. */
  async #updateBatch(names: string[], signal: AbortSignal): Promise<boolean> {
    const nowMs = Math.floor(this.#ports.clock.wallMs());
    const updates: Promise<boolean>[] = [];
    for (let count = 0; count < BATCH_WRITES && names.length > 0;) {
      const name = names.pop()!;
      this.#pending.delete(name);
      const writes = retentionWrites(this.#view, name, {
        nowMs,
        isDismissed: this.#isExpired(name),
      });
      count += writes.length;
      if (writes.length === 0) continue;
      updates.push(
        this.#write(writes, signal).then((isDone) => {
          if (!isDone) this.#pending.add(name);
          return isDone;
        }),
      );
    }
    return (await Promise.all(updates)).every(Boolean);
  }

  #noteChange({ instances, nodes }: CatalogChange): void {
    for (const name of nodes) this.#pending.add(name);
    for (const { previous, current } of instances) {
      const instance = (current ?? previous)!;
      if (instance.definition?.isCheckedByAgent || instance.keys.retained)
        this.#pending.add(instance.node);
    }
    if (this.#pending.size > 0) this.#wakeup.notify();
  }

  /** Returns false if it must be retried. After a write or a conflict, the view reports the node again. */
  async #write(writes: readonly RetentionWrite[], signal: AbortSignal): Promise<boolean> {
    const { canWrite, warn } = this.#ports;
    if (!canWrite()) return false;
    try {
      await Promise.all(writes.map((write) => this.#etcd.transaction(write)));
      this.#lastError = "";
      return true;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.message !== this.#lastError && !signal.aborted) warn(error.message);
      this.#lastError = error.message;
      return false;
    }
  }

  #isExpired(name: string): boolean {
    const { clock } = this.#ports;
    const failedAtMs = this.#view.retainedNode(name)?.failedAtMs ?? 0;
    if (failedAtMs === 0) {
      this.#expiries.delete(name);
      return false;
    }
    if (this.#expiries.get(name)?.failedAtMs !== failedAtMs) {
      const remainingMs = DEFAULT_DEREGISTER_AFTER_MS - Math.max(0, clock.wallMs() - failedAtMs);
      this.#expiries.set(name, { failedAtMs, deadlineMs: clock.monotonicMs() + remainingMs });
    }
    return clock.monotonicMs() >= this.#expiries.get(name)!.deadlineMs;
  }
}
