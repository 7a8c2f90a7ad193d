/**
 * Runs the drill of one seed in the working directory. `operations.integration.test.ts` starts it in
 * the namespaces that `InitCluster` needs.
 *
 * Usage: main LAST_RELEASE_DIRECTORY SEED [JOB]...
 */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { SeededRandom } from "@kvorum/base";
import { repositoryRoot } from "@kvorum/testkit";
import { checkAll } from "./checks.ts";
import { Clients } from "./clients.ts";
import { InitCluster } from "./cluster.ts";
import { JOBS, setUp } from "./jobs.ts";
import { Operator } from "./operator.ts";

const JOBS_PER_SEED = 6;

const [lastRelease, seed, ...givenJobs] = process.argv.slice(2);
const plan = new SeededRandom(Number(seed));
const newRandom = (): SeededRandom => new SeededRandom(plan.nextUint32());
const cluster = new InitCluster();
const startsOld = givenJobs.length > 0 ? givenJobs[0] === "upgrade" : plan.chance(1, 4);
await cluster.create(startsOld ? lastRelease! : repositoryRoot);
const clients = new Clients(cluster.members, newRandom());
const operator = new Operator(cluster, clients, lastRelease!, newRandom());

async function runAndCheck(name: string, work: Promise<unknown>): Promise<void> {
  console.log(
    `${new Date().toISOString()} ${name}${operator.isInterrupted ? ", interrupted" : ""}`,
  );
  await work;
  operator.isInterrupted = false;
  await checkAll(operator);
  operator.intent.restorePointsMs.push(Date.now());
}

function nextJob(): string {
  // Many jobs need the current release, so a cluster does not stay on the last one for long.
  if (!cluster.isCurrent && plan.chance(1, 3)) return "upgrade";
  return plan.pick(Object.keys(JOBS).filter((name) => JOBS[name]!.isPossible?.(cluster) ?? true));
}

async function drill(): Promise<void> {
  await runAndCheck(`set up${startsOld ? " the last release" : ""}`, setUp(operator));
  for (let index = 0; index < (givenJobs.length || JOBS_PER_SEED); index++) {
    const name = givenJobs[index] ?? nextJob();
    const job = JOBS[name] ?? assert.fail(`unknown job ${name}`);
    operator.random = newRandom();
    operator.isInterrupted = plan.chance(1, 3);
    const victim = plan.pick(cluster.members);
    const crash = operator.isInterrupted && !job.controlsMembers && operator.crash(victim);
    await runAndCheck(name, Promise.all([crash, job.run(operator)]));
  }
  await operator.run(`kvorum backup verify --from ${cluster.archive}`);
}

setInterval(() => {
  try {
    for (const member of cluster.members) member.assertRunning();
  } catch (error) {
    clients.violation.reject(error);
  }
}, 100);

try {
  await Promise.race([drill(), clients.violation.promise]);
} catch (error) {
  console.error(new Date().toISOString(), error);
  // The disks disappear with the mount namespace.
  for (const { name, auditLog } of cluster.members) writeFileSync(`${name}.audit.log`, auditLog);
  process.exitCode = 1;
}
// This also stops the clients and kills the members.
process.exit();
