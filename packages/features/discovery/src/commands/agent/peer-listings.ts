/**
 * Follows the listings of a service while one of the agent's instances flaps, because damping applies
 * only if the service has another listed instance. Following them all the time would send each change
 * to every agent.
 */

import { CatalogView, followsPeersUntilMs, type InstanceName } from "@kvorum/catalog";
import type { Etcd } from "@kvorum/library";
import { ViewFollower } from "@kvorum/library/catalog";
import { Wakeup } from "../../wakeup.ts";
import { abortWith, type Log } from "./retry.ts";

interface Followed {
  readonly stop: AbortController;
  /** Null if the listings cannot be read. */
  view: CatalogView | null;
}

export class PeerListings {
  readonly #etcd: Etcd;
  readonly #own: CatalogView;
  readonly #log: Log;
  readonly #signal: AbortSignal;
  readonly #onChange: () => void;
  readonly #followed = new Map<string, Followed>();

  /** @param own - the view of the agent's instances. */
  constructor(etcd: Etcd, own: CatalogView, log: Log, signal: AbortSignal, onChange: () => void) {
    this.#etcd = etcd;
    this.#own = own;
    this.#log = log;
    this.#signal = signal;
    this.#onChange = onChange;
  }

  /** Assumes that there is a peer while the listings load, so that a hold does not end early. */
  hasPeer({ service, id }: InstanceName): boolean {
    const view = this.#followed.get(service)?.view;
    if (view == null) return false;
    return !view.isLoaded || view.local.instances(service).some((other) => other.id !== id);
  }

  /** Call this before a checker subscribes to the view. */
  async run(): Promise<void> {
    const wakeup = new Wakeup();
    this.#own.subscribe(() => {
      this.#update();
      wakeup.notify();
    });
    while (!this.#signal.aborted) await wakeup.wait(this.#signal, this.#update());
  }

  /** Returns the time until the next service may no longer be needed. */
  #update(): number {
    const nowMs = Date.now();
    const wanted = new Set<string>();
    let delayMs = Number.POSITIVE_INFINITY;
    for (const { service, definition, keys } of this.#own.local.all()) {
      const untilMs = keys.health === null ? 0 : followsPeersUntilMs(keys.health.value);
      if (untilMs <= nowMs || definition?.ignoresFlapping) continue;
      wanted.add(service);
      delayMs = Math.min(delayMs, untilMs - nowMs);
    }
    for (const service of wanted) if (!this.#followed.has(service)) this.#follow(service);
    for (const [service, { stop }] of this.#followed) {
      if (wanted.has(service)) continue;
      stop.abort();
      this.#followed.delete(service);
    }
    return delayMs;
  }

  #follow(service: string): void {
    const view = new CatalogView(this.#own.layout);
    const followed: Followed = { stop: new AbortController(), view };
    this.#followed.set(service, followed);
    abortWith(followed.stop, this.#signal);
    view.subscribe(this.#onChange);
    const prefixes = [`${view.layout.prefix}${service}/`];
    new ViewFollower(this.#etcd, view, { prefixes })
      .run(followed.stop.signal)
      .catch((error: Error) => {
        this.#log(
          `${service}: flap damping considers only this host's instances: ${error.message}`,
        );
        followed.view = null;
        this.#onChange();
      });
  }
}
