/** Runs `kvorum doctor` against real members, while a test provokes a problem. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Etcd } from "@kvorum/library";
import { runKvorum } from "@kvorum/testkit/features";
import type { Diagnosis } from "../diagnose.ts";
import type { Finding } from "../rules/rule.ts";

/** Long timeouts, because a busy host responds slowly. */
export const TIMEOUTS = ["--dial-timeout=60s", "--command-timeout=60s"];
const LIMIT_MS = 90_000;

export async function doctor(endpoints: string, ...flags: string[]) {
  const words = ["doctor", `--endpoints=${endpoints}`, "--window=1s", "-w", "json", ...TIMEOUTS];
  const { exit, stdout, stderr } = await runKvorum([...words, ...flags]);
  assert.match(stdout, /^\{/, stderr);
  return { exit, ...(JSON.parse(stdout) as Diagnosis) };
}

/** Reruns doctor until it reports the finding, because metrics take time to show a problem. */
export async function expectFinding(
  check: string,
  summary: RegExp,
  ...args: Parameters<typeof doctor>
): Promise<Finding> {
  for (const deadline = performance.now() + LIMIT_MS; ;) {
    const { exit, findings } = await doctor(...args);
    const finding = findings.find((one) => one.check === check && summary.test(one.summary));
    if (finding !== undefined) {
      assert.ok(exit >= (finding.severity === "critical" ? 2 : 1));
      assert.ok(finding.evidence && finding.cause && finding.advice && finding.commands.length > 0);
      return finding;
    }
    assert.ok(performance.now() < deadline, `no finding ${summary} in ${JSON.stringify(findings)}`);
  }
}

export function connect(t: TestContext, endpoints: string): Etcd {
  const etcd = new Etcd({ endpoints, timeoutMs: 60_000, connectTimeoutMs: 60_000 });
  t.after(() => etcd.close());
  return etcd;
}

export function times<Result>(
  count: number,
  action: (index: number) => Promise<Result>,
): Promise<Result[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => action(index)));
}

/** Repeats `action`, with a short delay, while `body` runs. */
export async function during<Result>(
  action: (round: number) => Promise<unknown>,
  body: () => Promise<Result>,
): Promise<Result> {
  let isDone = false;
  const repeat = async () => {
    for (let round = 0; !isDone; round++) await Promise.all([action(round), setTimeout(50)]);
  };
  const running = body().finally(() => {
    isDone = true;
  });
  return (await Promise.all([running, repeat()]))[0];
}
