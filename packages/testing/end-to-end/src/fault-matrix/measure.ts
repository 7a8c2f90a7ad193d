/** Runs a fault on one deployment while its applications work. */

import assert from "node:assert/strict";
import { pause } from "@kvorum/testkit";
import { type Outcomes, TICK_KEY } from "./application.ts";
import type { Deployment } from "./deployment.ts";
import { eventually } from "./eventually.ts";
import type { Cell } from "./faults.ts";

const CALL_INTERVAL_MS = 500;
/** A watch is silent while it lacks an event of this age. */
const SILENCE_MS = 5000;
const LOG_TAIL_LENGTH = 8000;

/** Rejects on a safety violation, and if a client does not recover after healing. */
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

  const { version: tickVersion } = (await admin.getAll({ prefix: TICK_KEY }))[0]!;
  const outcomes = new Map(
    await Promise.all(
      applications.map(async (one) => [one.name, await one.recover(tickVersion)] as const),
    ),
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
  for (const application of applications) application.assertHoldsNoLock();
  await eventually("the release of the locks", () => holder.release());
}
