/** Damages a single member's files at random, repairs it, and compares the loss with the plan. */

import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import {
  type ClusterMember,
  clusterPrograms,
  HANG_LIMIT_MS,
  IS_DRILL,
  testSeeds,
  withCluster,
} from "@kvorum/testkit";
import { filesIn, put, readAll, repair, restart, storeOf, walOf } from "./damage.ts";
import { eventually } from "./drill.ts";

interface Write {
  readonly key: string;
  readonly value: string | undefined;
  readonly index: number;
  readonly revision: number;
}

/** Leaves two WAL segments, the first of them obsolete, and a store that lags behind the log. */
async function writeHistory(member: ClusterMember): Promise<Write[]> {
  const random = new SeededRandom(1);
  const ledger: Write[] = [];
  const write = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const key = `key${random.below(80)}`;
      const value =
        random.below(5) === 0
          ? undefined
          : `${ledger.length}`.padEnd(random.pick([50, 300, 300, 70_000]));
      if (value !== undefined) await put(member, key, value);
      else await (await member.control()).invoke("KV/DeleteRange", { key: Buffer.from(key) });
      const { raftIndex, header } = await member.status(HANG_LIMIT_MS);
      const revision = header!.revision;
      if (revision !== (ledger.at(-1)?.revision ?? 1))
        ledger.push({ key, value, index: raftIndex, revision });
    }
  };
  await write(420);
  await eventually("a snapshot", async () => member.output.includes("saved snapshot"));
  await (await member.control()).invoke("KV/Compact", { revision: 100, physical: true });
  await member.stop();
  const lagging = readFileSync(storeOf(member));
  await restart(member);
  await write(40);
  await member.kill();
  writeFileSync(storeOf(member), lagging);
  return ledger;
}

function damageFile(path: string, random: SeededRandom): string {
  const content = readFileSync(path);
  const kind = random.pick(["flips", "flips", "zeros", "zeros", "truncation", "deletion"]);
  const usedBytes = content.findLastIndex((byte) => byte !== 0) + 2;
  const position = () =>
    random.below(Math.min(usedBytes, random.pick([16_384, usedBytes, usedBytes])));
  for (let i = random.pick([1, 1, 20]); i > 0; i--) {
    if (kind === "flips") content[position()]! ^= 1 << random.below(8);
    if (kind === "zeros")
      content
        .subarray(position() & ~4095)
        .subarray(0, 4096)
        .fill(0);
  }
  if (kind === "deletion") rmSync(path);
  else writeFileSync(path, kind === "truncation" ? content.subarray(0, position()) : content);
  return `${kind} in ${basename(path)}`;
}

function isReportedLost({ revision }: Write, losses: readonly string[]): boolean {
  const line = losses.find((loss) => loss.startsWith("Keys:")) ?? "";
  const gaps = [
    ...line.matchAll(/from (?:revision (\d+)|the start) to (?:revision (\d+)|the end)/g),
  ];
  return gaps.some(
    ([, from = 0, to = Infinity]) => Number(from) < revision && revision < Number(to),
  );
}

test("a repair never loses more than its plan says", (t) =>
  withCluster(
    { programs: clusterPrograms(["kvorum"]), flags: ["--snapshot-count=400"] },
    async ({ members }) => {
      const member = members[0]!;
      const ledger = await writeHistory(member);
      const { dataDirectory, id } = member;
      cpSync(dataDirectory, `${dataDirectory}.intact`, { recursive: true });
      for (const seed of testSeeds(IS_DRILL ? "20" : "3")) {
        const random = new SeededRandom(seed);
        rmSync(dataDirectory, { recursive: true });
        cpSync(`${dataDirectory}.intact`, dataDirectory, { recursive: true });
        const segments = filesIn(walOf(member)).filter((path) => path.endsWith(".wal"));
        const targets = [storeOf(member), ...segments].filter(() => random.below(2) === 0);
        const damage = [...new Set([...targets, random.pick(filesIn(dataDirectory))])].map((path) =>
          damageFile(path, random),
        );
        const { plan, lastKnownIndex, stderr } = await repair(
          member,
          "--keep-readable",
          "--disable-auth",
          "--others-lost",
        );
        const what = `seed ${seed}: ${damage.join(", ")}: ${plan?.kind} ${plan?.keptIndex ?? lastKnownIndex}`;
        t.diagnostic(what);
        assert.ok(plan !== undefined, `${what} ${stderr}`);
        if (plan.kind === "none") {
          assert.match(what, /deletion in kvorum.mdb.* in 0{16}-/);
          continue;
        }
        const keptIndex = plan.keptIndex ?? lastKnownIndex;
        if (!what.includes(".wal")) assert.ok(keptIndex >= ledger.at(-1)!.index, what);
        await restart(member);
        const actual = await readAll(member);
        for (const key of new Set([...actual.keys(), ...ledger.map((write) => write.key)])) {
          const writes = ledger.filter((write) => write.key === key);
          const kept = writes.findLast(({ index }) => index <= keptIndex);
          const allowed = [kept?.value];
          if (plan.kind === "readable-records") {
            const isLost = kept !== undefined && isReportedLost(kept, plan.losses!);
            allowed.push(
              ...writes
                .filter(({ index }) => isLost || index > keptIndex)
                .map(({ value }) => value),
            );
            if (isLost) allowed.push(undefined);
          }
          assert.ok(allowed.includes(actual.get(key)), `${what}: ${key}`);
        }
        const { header } = await member.status(HANG_LIMIT_MS);
        const isRepaired = plan.kind !== "start";
        assert.deepEqual(
          [header!.memberId !== id, header!.revision > 1e9],
          [isRepaired, isRepaired],
          what,
        );
        await put(member, "after", "");
        await member.kill();
      }
    },
  ));
