/** Keeps a SkyDNS zone up to date with the keys of the local member. */

import {
  estimateBytes,
  KeyBudget,
  type KeyOwner,
  type KeyUpdate,
  MAX_VALUE_BYTES,
  memoryLimits,
} from "@kvorum/catalog";
import { localClient } from "@kvorum/feature-kit/local-client";
import { ViewFollower } from "@kvorum/library/catalog";
import type { ExtensionHost } from "@kvorum/server/extension";
import { SKYDNS_LABEL_BYTES } from "./limits.ts";
import type { SkydnsZone } from "./zones/skydns-zone.ts";

const ownerOf = (key: string): KeyOwner => ({ owner: key, scopes: ["zone"] });

/** Its loading methods have the same contracts as those of `CatalogView`. */
export class SkydnsFeed {
  readonly #host: ExtensionHost;
  readonly #zone: SkydnsZone;
  readonly #budget: KeyBudget;
  /** The keys whose values are ignored. */
  readonly unreadable = new Set<string>();

  /** @param limitBytes - new keys are ignored while the zone's estimated memory is at this limit. */
  constructor(host: ExtensionHost, zone: SkydnsZone, limitBytes: number) {
    this.#host = host;
    this.#zone = zone;
    this.#budget = new KeyBudget({ ...memoryLimits(), scopeBytes: limitBytes });
  }

  /** Runs until shutdown. Without quorum, the zone keeps its last state. */
  async run(): Promise<void> {
    const etcd = localClient(this.#host, "system");
    try {
      const options = { prefixes: [this.#zone.path], serializable: true };
      await new ViewFollower<SkydnsFeed>(etcd, this, options).run(this.#host.stopping);
    } finally {
      etcd.close();
    }
  }

  get isIncomplete(): boolean {
    return this.#budget.isIncomplete;
  }

  get needsReload(): boolean {
    return this.#budget.needsReload;
  }

  revisionOfKey(key: string): number {
    return this.#budget.revisionOf(key) ?? 0;
  }

  startLoad(): void {
    this.#budget.startLoad();
  }

  finishLoad(found: ReadonlySet<string>): void {
    for (const key of this.#budget.keys()) if (!found.has(key)) this.#remove(key);
    this.#zone.isLoaded = true;
  }

  apply(updates: Iterable<KeyUpdate>): void {
    for (const { key, entry } of updates) {
      if (entry === null) this.#budget.noteDeletion(ownerOf(key));
      if (this.#budget.revisionOf(key) === entry?.revision) continue;
      if (entry === null) this.#remove(key);
      else this.#put(key, entry.valueBytes, entry.revision);
    }
  }

  #remove(key: string): void {
    this.#budget.release(key, ownerOf(key));
    this.#zone.set(key, null);
    this.unreadable.delete(key);
  }

  #put(key: string, value: Uint8Array, revision: number): void {
    // The watched prefix also matches zones whose first label starts with this zone's first label.
    const segments = this.#zone.segmentsOf(key);
    if (segments === null) return;
    const { log } = this.#host;
    const wasIncomplete = this.isIncomplete;
    const bytes = estimateBytes(key, value) + SKYDNS_LABEL_BYTES * segments.length;
    const evicted = this.#budget.admit(key, ownerOf(key), bytes, revision);
    if (evicted !== null) {
      if (evicted.length > 0) this.#remove(key);
      if (!wasIncomplete)
        log.warn("ignoring new keys of a SkyDNS zone that exceeds its memory limit", {
          zone: this.#zone.apex.name,
        });
      return;
    }
    try {
      if (value.length > MAX_VALUE_BYTES) {
        this.#zone.set(key, null);
        throw new Error(`the value is larger than ${MAX_VALUE_BYTES} bytes`);
      }
      this.#zone.set(key, Buffer.from(value).toString());
      this.unreadable.delete(key);
    } catch (error) {
      this.unreadable.add(key);
      log.warn("ignoring an invalid SkyDNS value", { key, error: (error as Error).message });
    }
  }
}
