/**
 * Writes the retained copies of retention.ts, and removes a host 72 hours after it has failed. Every
 * voter with the catalog or the Consul API does this; the writes are conditional, so one succeeds.
 */

import type { Clock, Timers } from "@kvorum/base";
import { type CatalogChange, type CatalogView, DEFAULT_DEREGISTER_AFTER_MS } from "@kvorum/catalog";
import { ClientError, pause } from "@kvorum/client";
import { localClient } from "@kvorum/feature-kit/local-client";
import type { Etcd } from "@kvorum/library";
import { type ExtensionHost, SharedKey } from "@kvorum/server-core/extension";
import { Wakeup } from "../../wakeup.ts";
import { retentionWrites } from "./retention.ts";

const RETRY_INTERVAL_MS = 2000;
const EXPIRY_CHECK_INTERVAL_MS = 60_000;
const KEEPER = new SharedKey<FailedHostKeeper>("failed host keeper");

/** Starts the member's keeper, unless another extension has. */
export function keepFailedHosts(
  host: Omit<ExtensionHost, "flags" | "isSet">,
  view: CatalogView,
): void {
  if (host.provided(KEEPER).length > 0) return;
  const keeper = new FailedHostKeeper(view, localClient(host, "system"), {
    clock: host.clock,
    timers: host.timers,
    canWrite: () => !host.replica.status().isLearner,
    warn: (error) => host.log.warn("failed to record a host; retrying", { error }),
  });
  host.provide(KEEPER, keeper);
  host.run("retain failed hosts", () => keeper.run(host.stopping));
}

export interface KeeperPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly canWrite: () => boolean;
  readonly warn: (error: string) => void;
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
      for (const name of this.#expiries.keys()) if (this.#isExpired(name)) this.#pending.add(name);
      let isComplete = true;
      for (const name of [...this.#pending]) {
        this.#pending.delete(name);
        if (signal.aborted || (await this.#update(name, signal))) continue;
        this.#pending.add(name);
        isComplete = false;
      }
      if (!isComplete) await pause(RETRY_INTERVAL_MS, signal, this.#ports.timers);
    }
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
  async #update(name: string, signal: AbortSignal): Promise<boolean> {
    const { canWrite, clock, warn } = this.#ports;
    const options = { nowMs: Math.floor(clock.wallMs()), isDismissed: this.#isExpired(name) };
    const writes = retentionWrites(this.#view, name, options);
    if (writes.length === 0) return true;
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
