/**
 * Checks whether time and memory grow faster than the data. Writes and lists a million keys with
 * 100-byte values, first in an empty store and then in a store that already holds nine million
 * keys.
 */

import { runLoadProcess } from "../load-process.ts";
import { LoadError } from "../load-run.ts";
import { processUsage } from "../process-usage.ts";
import { CountingClient } from "./counting-client.ts";
import type { Figure, Scenario } from "./scenario.ts";

const VALUE_BYTES = 100;

export const growthScenario: Scenario = {
  name: "growth",
  runsOnce: true,
  async run(site) {
    const { isQuick, seed } = site.options;
    const million = isQuick ? 1000 : 1_000_000;
    const member = await site.startMember();
    const port = member.clientPort;
    const write = (keyPrefix: string, keysCount: number) =>
      runLoadProcess({
        kind: "prefill",
        port,
        seed,
        keyPrefix,
        keyBytes: 24,
        keysCount,
        valueBytes: VALUE_BYTES,
        connections: 4,
        streams: 4,
        txnPuts: 100,
      });
    const measure = async (size: string, prefix: string): Promise<Figure[]> => {
      const writeMs = await elapsedMs(() => write(prefix, million));
      const usage = processUsage(member.pid ?? 0);
      if (usage === null) throw new LoadError(`the member died\n${member.output}`);
      const client = new CountingClient(port);
      const listMs = await elapsedMs(() =>
        client.read({ prefix, keysOnly: false, leastBytes: million * VALUE_BYTES }),
      ).finally(() => client.close());
      return [
        { name: `${size}, writing 1 M`, value: writeMs, unit: "ms", better: "less" },
        { name: `${size}, listing 1 M`, value: listMs, unit: "ms", better: "less" },
        {
          name: `${size}, anonymous memory`,
          value: usage.anonymousBytes / 1e6,
          unit: "MB",
          better: "less",
        },
      ];
    };
    const small = await measure("1 M keys", "first/");
    await write("other/", 8 * million);
    return [...small, ...(await measure("10 M keys", "last/"))];
  },
};

async function elapsedMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}
