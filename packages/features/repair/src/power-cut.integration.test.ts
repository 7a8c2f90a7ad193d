/** `kvorum repair` after simulated power cuts. The package's README describes the variables. */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { deserialize, serialize } from "node:v8";
import { finishSteps, SeededRandom } from "@kvorum/base";
import { BboltReader, dataLayout, validateBbolt } from "@kvorum/storage";
import { goServer, IS_DRILL, skipWithout, TemporaryDirectory, testSeeds } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { commandUnderTest } from "./testing/drill.ts";
import { cutPower, randomPurge, serveCopy, writeFiles } from "./testing/power-cut/cut.ts";
import { PAGE, type Recording, record } from "./testing/power-cut/recording.ts";
import { judge } from "./testing/power-cut/verdict.ts";
import { guardedWrites, kubernetes } from "./testing/power-cut/workloads.ts";

const DRILLS = [
  {
    name: "guarded",
    version: "3.5",
    workload: guardedWrites,
    needs: [],
    seeds: IS_DRILL ? "8" : "3",
  },
  {
    name: "kubernetes",
    version: "3.6",
    workload: kubernetes,
    needs: ["kube-apiserver"],
    seeds: "1-4",
  },
] as const;

async function cached<Value>(path: string, compute: () => Promise<Value>): Promise<Value> {
  if (!existsSync(path)) writeFileSync(path, serialize(await compute()));
  return deserialize(readFileSync(path));
}

for (const { name, version, workload, needs, seeds: fallback } of DRILLS.slice(
  0,
  IS_DRILL ? 2 : 1,
)) {
  const skip = skipWithout(`etcd-${version}`, ...needs);
  test(`no plan claims more than the result holds: ${name}`, { skip }, async (t) => {
    using temporary = TemporaryDirectory.create({ name: "power-cut" });
    const cache = join(process.env["KVORUM_DRILL_CACHE"] ?? temporary.path, name);
    mkdirSync(cache, { recursive: true });
    const [command, kvorum] = [goServer(version)!, await commandUnderTest()];
    const recording = await cached(join(cache, "recording"), () => record(command, workload));
    const seeds = testSeeds(fallback);
    const failures: string[] = [];
    const totals: Record<string, number> = {};
    const add = (what: string, amount = 1) => {
      totals[what] = (totals[what] ?? 0) + amount;
    };
    for (const seed of seeds) {
      using work = TemporaryDirectory.create({ name: "power-cut" });
      const directory = join(cache, `${seed}`);
      const cut = await cached(`${directory}.cut`, () => {
        rmSync(directory, { recursive: true, force: true });
        return cutPower(recording, command, seed, directory);
      });
      const serve = (isReverted: boolean) =>
        cached(`${directory}.${isReverted}`, () => serveCopy(command, directory, isReverted));
      const verdict = await judge({ ...cut, recording, directory, serve }, kvorum, work.path);
      const { outcome, share, falseClaim, isWorseThanRevert, output } = verdict;
      add(outcome);
      add("altered values", verdict.alteredCount);
      add("% of keys", (100 * share) / seeds.length);
      if (falseClaim !== null) add("false");
      if (isWorseThanRevert) add("worse than the older meta page");
      const refusal = outcome === "refused" ? "refused" : null;
      const problem =
        falseClaim ?? (isWorseThanRevert ? "worse than the older meta page" : refusal);
      if (problem !== null) failures.push(`KVORUM_SEEDS=${seed}-${seed}: ${problem}`);
      if (problem !== null || share < 0.9 || seeds.length === 1)
        t.diagnostic(`seed ${seed}: ${problem}; ${share}; ${cut.text}\n${output.slice(0, 3000)}`);
      if (kvorum === runKvorum)
        await requireHealthyPasses(recording, seed, join(work.path, "healthy"));
    }
    t.diagnostic(`${recording.copies.length} copies: ${JSON.stringify(totals)}`);
    assert.deepEqual(failures, []);
  });
}

function usedPages(pages: readonly Uint8Array[]): Set<number> {
  const content = Buffer.concat(pages);
  const used = new Set([0, 1]);
  const reader = new BboltReader({
    path: "db",
    sizeBytes: () => content.length,
    read(offset, length) {
      for (let at = offset; at < offset + length; at += PAGE) used.add(Math.floor(at / PAGE));
      return content.subarray(offset, offset + length);
    },
  });
  finishSteps(validateBbolt(reader));
  return used;
}

/** SIGKILL during a commit leaves some or all of its pages, but not its meta page. */
async function requireHealthyPasses(recording: Recording, seed: number, directory: string) {
  const { copies } = recording;
  const random = new SeededRandom(seed);
  const txidOf = (at: number) =>
    Math.max(...copies[at]!.pages.slice(0, 2).map((page) => Buffer.from(page).readUInt32LE(64)));
  const at = random.below(copies.length - 1);
  const [{ pages }, next] = [copies[at]!, copies[at + 1]!];
  const isNext = txidOf(at + 1) === txidOf(at) + 1;
  const { recordsCount } = isNext ? next : copies[at]!;
  writeFiles(recording, directory, {
    at,
    recordsCount,
    purgedCount: randomPurge(recording, at, random),
  });
  const end = isNext ? random.pick([random.below(next.pages.length), Infinity]) : 0;
  // The next copy can also hold pages of the commit after it, which may replace pages of this one.
  const used = usedPages(pages);
  const mixed = next.pages.flatMap((page, id) =>
    id < end && !used.has(id) ? page : (pages[id] ?? []),
  );
  writeFileSync(dataLayout(directory).bboltFile, Buffer.concat(mixed));
  const { exit, stdout } = await runKvorum(["doctor", "--data-dir", directory]);
  // The WAL of the next copy can already record a snapshot that follows its commit.
  if (!stdout.replace(/\s+/g, " ").includes("before the last snapshot"))
    assert.equal(exit, 0, `seed ${seed}: ${stdout}`);
}
