/**
 * Command-line tool for longer comparisons of the v2 API with Go etcd 3.4:
 *
 *   node packages/testing/end-to-end/src/v2/main.ts [--seed N] [--seeds N] [--requests N] [--all]
 *
 * With --all, each difference is printed and the run continues.
 */

import { parseArgs } from "node:util";
import { kvorumServer, referenceServer } from "@kvorum/testkit";
import { compareV2 } from "./compare-v2.ts";

let differencesCount = 0;

try {
  const { values } = parseArgs({
    options: {
      seed: { type: "string", default: "1" },
      seeds: { type: "string", default: "1" },
      requests: { type: "string", default: "3000" },
      all: { type: "boolean", default: false },
    },
  });
  const reference = referenceServer();
  if (reference === null) throw new Error("not on PATH: etcd");
  for (let seed = Number(values.seed); seed < Number(values.seed) + Number(values.seeds); seed++) {
    const count = await compareV2({
      servers: [reference, kvorumServer()!],
      seed,
      requestsCount: Number(values.requests),
      ...(values.all
        ? {
            onDifference: (text: string) => {
              differencesCount++;
              process.stdout.write(`${text}\n\n`);
            },
          }
        : {}),
    });
    process.stdout.write(`seed ${seed}: ${count} requests\n`);
  }
  if (differencesCount > 0) throw new Error(`${differencesCount} different replies`);
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
}
