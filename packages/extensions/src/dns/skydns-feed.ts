/** Keeps a SkyDNS zone up to date with the keys of the local member. */

import { LiveMap } from "@kvorum/library";
import type { ExtensionHost } from "@kvorum/server/extension";
import { localClient } from "../local-client/local-client.ts";
import type { SkydnsZone } from "./zones/skydns-zone.ts";

export class SkydnsFeed {
  readonly #host: ExtensionHost;
  readonly #zone: SkydnsZone;
  /**
   * The keys that are in the zone. After a restart, the feed uses this set to remove the keys that
   * were deleted while it was stopped.
   */
  readonly #keys = new Set<string>();
  /** The keys whose values are ignored. */
  readonly unreadable = new Set<string>();

  constructor(host: ExtensionHost, zone: SkydnsZone) {
    this.#host = host;
    this.#zone = zone;
  }

  /** Runs until shutdown. Without quorum, the zone keeps its last state. */
  async run(): Promise<void> {
    const etcd = localClient(this.#host, "system");
    try {
      const map = await LiveMap.open(
        etcd.bytes(),
        { prefix: this.#zone.path },
        { signal: this.#host.stopping },
      );
      const changes = map.changes();
      await this.#host.runSliced(this.#load(map));
      this.#zone.isLoaded = true;
      for await (const { key, entry } of changes) this.#set(key, entry?.valueBytes ?? null);
    } finally {
      etcd.close();
    }
  }

  *#load(map: LiveMap<Uint8Array>): Generator<void, void> {
    for (const key of new Set([...this.#keys, ...Array.from(map, (entry) => entry.key)])) {
      this.#set(key, map.get(key)?.valueBytes ?? null);
      yield;
    }
  }

  #set(key: string, value: Uint8Array | null): void {
    if (value === null) this.#keys.delete(key);
    else this.#keys.add(key);
    try {
      this.#zone.set(key, value && Buffer.from(value).toString());
      this.unreadable.delete(key);
    } catch (error) {
      this.unreadable.add(key);
      this.#host.log.warn("ignoring an invalid SkyDNS value", {
        key,
        error: (error as Error).message,
      });
    }
  }
}
