/** Runs a fault on one deployment while its applications work. */

import assert from "node:assert/strict";
import { messageOf, pause, until } from "@kvorum/testkit";
import type { Outcome, Outcomes } from "./application.ts";
import type { Deployment } from "./deployment.ts";
import type { Cell } from "./faults.ts";

const CALL_INTERVAL_MS = 500;
/** A watch is silent while it lacks an event of this age. */
const SILENCE_MS = 5000;
/** How long blocked locks get to clear after the impaired member has recovered. */
const SETTLE_MS = 8000;
const LOG_TAIL_LENGTH = 8000;

/** Rejects if a write was applied twice, or if a watch had a gap or a repeated event. */
export async function measure({ fault }: Cell, deployment: Deployment): Promise<Outcomes> {
  const { admin, applications, tickTimes, victim } = deployment;
  await Promise.all(applications.map((application) => application.startLeases()));
  const running = fault.run(deployment);
  const startMs = performance.now();
  const load = setInterval(() => {
    const nowMs = performance.now();
    const version = tickTimes.filter((timeMs) => timeMs < nowMs - SILENCE_MS).length;
    for (const application of applications) {
      application.call(nowMs - startMs);
      application.expectVersion(version, CALL_INTERVAL_MS);
    }
  }, CALL_INTERVAL_MS);
  await Promise.all([running.finally(() => clearInterval(load)), releaseLocks(deployment)]);
  await eventually("recovery", async () => {
    assert.match(await (await fetch(`${victim.clientUrl}/health`)).text(), /"true"/);
  }).catch((error) => {
    console.error(`The impaired member's log ends with:\n${victim.output.slice(-LOG_TAIL_LENGTH)}`);
    throw error;
  });

  const untilMs = performance.now() + SETTLE_MS;
  const outcomes = new Map<string, Outcome>();
  do {
    await pause(2000);
    for (const application of applications)
      outcomes.set(application.name, await application.outcome());
  } while (
    performance.now() < untilMs &&
    [...outcomes.values()].some(({ counts }) => counts["blocked locks"] > 0)
  );
  for (const { key, version } of await admin.getAll({ prefix: "put/" }))
    assert.equal(version, 1, `${key} was written twice`);
  return outcomes;
}

/** Cancels one wait before the member has detected the fault and one after, and frees the locks. */
async function releaseLocks({ applications, holder }: Deployment): Promise<void> {
  await pause(1000);
  for (const application of applications) application.cancel("retried");
  await pause(2500);
  for (const application of applications) application.cancel("canceled");
  await pause(500);
  await eventually("the release of the locks", () => holder.release());
}

async function eventually(what: string, attempt: () => Promise<unknown>): Promise<void> {
  let cause: unknown;
  const succeeds = () =>
    attempt().then(
      () => true,
      (error) => {
        cause = error;
        return false;
      },
    );
  await until(succeeds, { what, intervalMs: 250 }).catch((error) => {
    throw new Error(messageOf(error), { cause });
  });
}
