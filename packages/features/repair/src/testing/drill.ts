/** Damages one or three members, follows the printed plans, and compares the result with the ledger. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { SeededRandom } from "@kvorum/base";
import { type DataLayout, dataLayout } from "@kvorum/storage";
import { buildRelease } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { damageMember, type Faults } from "./faults.ts";
import { type History, randomHistory, type State } from "./history.ts";
import { writeChain, writeMember } from "./member-files.ts";
import { servePeerPort } from "./peer-port.ts";
import { checkSalvage, hasSameValues, type PrintedPlan, stateAfterStart } from "./verdict.ts";

export interface DrillOptions {
  readonly seed: number;
  /** An empty directory. */
  readonly directory: string;
  /** Three unused URLs. */
  readonly peerUrls: readonly string[];
  readonly kvorum: (words: readonly string[]) => Promise<{ stdout: string; stderr: string }>;
  readonly log: (line: string) => void;
}

export async function commandUnderTest(): Promise<DrillOptions["kvorum"]> {
  if (process.env["KVORUM_DRILL_LAST_RELEASE"] !== "1") return runKvorum;
  const path = join(
    (await buildRelease()).root,
    "packages/testing/testkit/src/features/run-kvorum.ts",
  );
  return (await import(pathToFileURL(path).href)).runKvorum;
}

interface Damaged {
  readonly layout: DataLayout;
  readonly flags: string[];
  /** The highest index that the member's own intact files reach, and with its backup. */
  readonly ownIndex: number;
  readonly intactIndex: number;
  readonly hasStalePages: boolean;
}

interface Scenario extends DrillOptions {
  readonly history: History;
  readonly chain: { readonly name: string; readonly lastIndex: number } | null;
  readonly damaged: readonly Damaged[];
  /** The last index of each member that can run, by its peer URL. */
  readonly running: ReadonlyMap<string, number>;
}

/** Returns whether the cluster has lost nothing. @throws AssertionError if a plan was wrong. */
export async function drill(options: DrillOptions): Promise<boolean> {
  const scenario = await prepare(options);
  const { history, damaged, running, log } = scenario;
  const runningIndex = Math.max(0, ...running.values());
  const plans = await withOthersRunning(scenario, async () => {
    const printed: PrintedPlan[] = [];
    for (const member of damaged) printed.push((await repair(scenario, member)).plan);
    return printed;
  });
  const results: { index: number; isLossy: boolean; state: State }[] = [];
  for (const [i, member] of damaged.entries()) {
    const { kind, reason = "" } = plans[i]!;
    log(`plan: ${kind} ${reason}`);
    if (kind !== "replace" && kind !== "recover") {
      const result = await salvage(scenario, member);
      if (result !== null) results.push(result);
    } else assert.ok(member.ownIndex <= runningIndex, `the plan discards index ${member.ownIndex}`);
  }
  if (running.size > 0)
    results.push({ index: runningIndex, isLossy: false, state: history.ledger[runningIndex]! });
  const [best] = results.sort((a, b) => b.index - a.index || Number(a.isLossy) - Number(b.isLossy));
  return best !== undefined && hasSameValues(best.state, history.ledger.at(-1)!);
}

async function prepare(options: DrillOptions): Promise<Scenario> {
  const { seed, directory, log } = options;
  const random = new SeededRandom(seed);
  const peerUrls = options.peerUrls.slice(0, random.pick([1, 1, 3]));
  const history = randomHistory(random, peerUrls);
  const archive = join(directory, "archive");
  const chain = random.below(4) === 0 ? await writeChain(random, history, archive) : null;
  const hasForeign = random.below(4) === 0;
  if (hasForeign) await writeChain(random, randomHistory(random, peerUrls), archive);
  const { length } = history.entries;
  log(`${length} entries; backup to ${chain?.lastIndex}; foreign backup: ${hasForeign}`);
  const damaged: Damaged[] = [];
  const running = new Map<string, number>();
  for (const [i, memberId] of history.memberIds.entries()) {
    const fate =
      i === 0 ? "damaged" : random.pick(["intact", "behind", "behind", "wiped", "damaged"]);
    const isBehind = fate === "behind" || (i > 0 && fate === "damaged" && random.below(2) === 0);
    const lastIndex = length - (isBehind ? 1 + random.below(30) : 0);
    log(`m${memberId}: ${fate} at ${lastIndex}`);
    if (fate === "intact" || fate === "behind") running.set(peerUrls[i]!, lastIndex);
    if (fate !== "damaged") continue;
    const layout = dataLayout(join(directory, `m${memberId}`));
    const written = await writeMember(random, history, layout, { memberId, lastIndex });
    const faults = damageMember(random, layout, written, lastIndex);
    log(`${faults.text}; store at ${written.commits.at(-1)!.index}, log from ${written.first}`);
    const ownIndex = Math.max(reachOf(0, faults), reachOf(faults.intactStore ?? 0, faults));
    const intactIndex = Math.max(ownIndex, reachOf(chain?.lastIndex ?? 0, faults));
    const flags = [
      `--name=m${memberId}`,
      ...(chain !== null || hasForeign ? [`--from=${archive}`] : []),
    ];
    const member = { layout, flags, ownIndex, intactIndex, hasStalePages: faults.hasStalePages };
    const { plan, lastKnownIndex } = await repair({ ...options, chain }, member);
    if (plan.kind !== "start") {
      damaged.push(member);
      continue;
    }
    log(`starts as it is, at ${lastKnownIndex}`);
    assert.deepEqual(
      await stateAfterStart(layout),
      history.ledger[lastKnownIndex],
      "the member starts with wrong data",
    );
    assert.ok(lastKnownIndex >= ownIndex, `an intact file reached index ${ownIndex}`);
    running.set(peerUrls[i]!, lastKnownIndex);
  }
  return { ...options, history, chain, damaged, running };
}

const reachOf = (index: number, { intactLog: log }: Faults): number =>
  log !== null && log.first <= index + 1 ? Math.max(index, log.last) : index;

async function withOthersRunning<Result>(
  { history, running }: Scenario,
  body: () => Promise<Result>,
): Promise<Result> {
  const hasQuorum = running.size >= 2;
  const stops = await Promise.all(
    [...running].map(([url, index]) => servePeerPort(url, history.entries[index - 1]!, hasQuorum)),
  );
  try {
    return await body();
  } finally {
    for (const stop of stops) await stop();
  }
}

/** Prints the plan, and takes the options that it names. The operator knows the member's own chain. */
async function repair(
  scenario: Pick<Scenario, "kvorum" | "chain">,
  member: Damaged,
  ...more: string[]
): Promise<{ plan: PrintedPlan; lastKnownIndex: number; repaired: boolean }> {
  const { layout, flags } = member;
  const words = ["repair", `--data-dir=${layout.path}`, "--write-out=json", ...flags, ...more];
  const { stdout, stderr } = await scenario.kvorum(words);
  const result = JSON.parse(stdout || "{}");
  const advice = [stderr, ...(result.plan?.options ?? result.plan?.steps ?? [])].join();
  const { chain } = scenario;
  const isOffered =
    chain !== null && advice.includes("--chain") && (stdout === "" || advice.includes(chain.name));
  const next = [
    ...(isOffered ? [`--chain=${chain.name}`] : []),
    ...["--keep-readable", "--disable-auth"].filter((flag) => advice.includes(flag)),
  ].find((flag) => !flags.includes(flag));
  if (next !== undefined) flags.push(next);
  else if (stdout !== "") return result;
  else {
    // The archive has no usable chain.
    const at = flags.findIndex((flag) => flag.startsWith("--from"));
    assert.ok(at >= 0 && /chain/.test(stderr), stderr);
    flags.splice(at, 1);
  }
  return await repair(scenario, member, ...more);
}

async function salvage(scenario: Scenario, member: Damaged) {
  const { history, log } = scenario;
  const out = `${member.layout.path}.new`;
  await repair(scenario, member, "--others-lost");
  const { plan, repaired } = await repair(
    scenario,
    member,
    "--others-lost",
    "--apply",
    `--out=${out}`,
  );
  log(`${member.flags.join(" ")}: ${JSON.stringify({ ...plan, warnings: undefined })}`);
  if (!repaired) {
    assert.equal(member.intactIndex, 0, "an intact source was not used");
    return null;
  }
  if (history.memberIds.length > 1 && plan.proved !== undefined)
    assert.match(`${plan.warnings}`, /repair only one/);
  const state = await stateAfterStart(dataLayout(out));
  checkSalvage(history, plan, state, member);
  return { index: plan.keptIndex!, isLossy: plan.kind === "readable-records", state };
}
