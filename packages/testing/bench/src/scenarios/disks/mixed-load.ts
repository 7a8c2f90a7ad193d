/** Half gets and half puts of 3 kB at a fixed rate, spread over the members. */

import { SeededRandom } from "@kvorum/base";
import type { Cluster, ClusterMember, RawClient } from "@kvorum/testkit";
import { deviceCounters } from "../../device-writes.ts";
import type { Figure, ScenarioSite } from "../scenario.ts";
import { Latencies, sendDuring } from "./fixed-rate.ts";

const VALUE_BYTES = 3000;
const PUTS_PER_TXN = 100;
const TIMEOUT = { timeoutMs: 30_000 };

export const KEY_PREFIX = "everyday/";

export class MixedLoad {
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #keysCount: number;
  readonly #value: Uint8Array;

  constructor(site: ScenarioSite, cluster: Cluster, keysCount: number) {
    this.#cluster = cluster;
    this.#random = new SeededRandom(site.options.seed);
    this.#keysCount = keysCount;
    this.#value = this.#random.bytes(VALUE_BYTES);
  }

  /** Puts random keys as fast as possible. */
  async fill(putsCount: number): Promise<void> {
    using client = await this.#cluster.members[0]!.connect();
    for (let done = 0; done < putsCount; done += PUTS_PER_TXN) {
      const keys = new Set<string>();
      while (keys.size < PUTS_PER_TXN) keys.add(this.#key());
      const success = [...keys].map((key) => ({
        requestPut: { key: Buffer.from(key), value: this.#value },
      }));
      await client.invoke("KV/Txn", { success }, TIMEOUT);
    }
  }

  async during(
    work: () => Promise<unknown>,
    perSecond: number,
    members: readonly ClusterMember[] = this.#cluster.up,
  ): Promise<{ reads: Latencies; writes: Latencies }> {
    const clients: RawClient[] = [];
    const [reads, writes] = [new Latencies(), new Latencies()];
    try {
      for (const member of members) clients.push(await member.connect());
      await sendDuring(work(), perSecond, (number) => {
        const client = clients[(number >> 1) % clients.length]!;
        const key = Buffer.from(this.#key());
        return number % 2 === 0
          ? writes.time(() => client.invoke("KV/Put", { key, value: this.#value }, TIMEOUT))
          : reads.time(() => client.invoke("KV/Range", { key }, TIMEOUT));
      });
      return { reads, writes };
    } finally {
      for (const client of clients) client.close();
    }
  }

  #key(): string {
    return KEY_PREFIX + String(this.#random.below(this.#keysCount)).padStart(6, "0");
  }
}

/** Returns a function that reports what the average member's device has done per second since this call. */
export function startDeviceMeter(members: readonly ClusterMember[]): (name: string) => Figure[] {
  const read = () => members.map(({ dataDirectory }) => deviceCounters(dataDirectory));
  const [before, startMs] = [read(), performance.now()];
  return (name) => {
    const divisor = (members.length * (performance.now() - startMs)) / 1000;
    const after = read();
    const rate = (field: keyof (typeof after)[number]): number =>
      after.reduce((sum, one, i) => sum + one[field] - before[i]![field], 0) / divisor;
    return [
      { name: `${name}, device writes`, value: rate("writes"), unit: "/s", better: "less" },
      { name: `${name}, flushes`, value: rate("flushes"), unit: "/s", better: "less" },
      { name: `${name}, written`, value: rate("writtenBytes") / 1e6, unit: "MB/s", better: "less" },
    ];
  };
}
