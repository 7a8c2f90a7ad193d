/** The latency of connected clients while a thousand others open TLS connections concurrently. */

import { freePorts } from "@kvorum/testkit";
import type { UnaryOperation, UnaryPlan } from "../load-plan.ts";
import { runLoad } from "../load-run.ts";
import { handshakeStorm } from "./handshake-storm.ts";
import { rehearse } from "./rehearsal.ts";
import type { Scenario } from "./scenario.ts";

const CALLERS = 10;
const SETTLE_MS = 1000;

export const tlsStormScenario: Scenario = {
  name: "tls storm",
  async run(site) {
    const { isQuick, seed, durationMs } = site.options;
    const [tlsPort] = await freePorts(1);
    const member = await site.startMember(["--auto-tls"], {
      furtherClientUrls: [`https://127.0.0.1:${tlsPort}`],
    });
    const plan = (operation: UnaryOperation, ms: number): UnaryPlan => ({
      kind: "unary",
      operation,
      port: member.clientPort,
      connections: CALLERS,
      streams: 1,
      keyPrefix: "storm/",
      keyBytes: 16,
      keysCount: 1,
      valueBytes: 64,
      seed,
      warmUpMs: 0,
      durationMs: ms,
      pageKeys: 1,
      indexing: true,
    });
    const settleMs = isQuick ? 100 : SETTLE_MS;
    await rehearse(plan("put", settleMs));
    await runLoad(plan("put", settleMs));
    await runLoad(plan("range", settleMs));
    let isDone = false;
    const storm = async (): Promise<number[]> => {
      const tookMs: number[] = [];
      do tookMs.push(await handshakeStorm(tlsPort!, isQuick ? 20 : 1000));
      while (!isDone);
      return tookMs;
    };
    const calls = runLoad(plan("range", durationMs)).finally(() => {
      isDone = true;
    });
    const [load, tookMs] = await Promise.all([calls, storm()]);
    const meanMs = tookMs.reduce((sum, one) => sum + one, 0) / tookMs.length;
    return [
      { name: "get p50", value: load.p50Us / 1000, unit: "ms", better: "less" },
      { name: "get p99", value: load.p99Us / 1000, unit: "ms", better: "less" },
      { name: "longest get", value: load.maxUs / 1000, unit: "ms", better: "less" },
      { name: "gets", value: load.perSecond, unit: "/s", better: "more" },
      { name: "all connected after", value: meanMs, unit: "ms", better: "less" },
    ];
  },
};
