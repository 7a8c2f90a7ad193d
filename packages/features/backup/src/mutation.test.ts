/** Damages an archive at random, and compares what `list`, `verify` and `restore` report about it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Archive, BackupError, findRestorePoint, replayTo, summarize } from "@kvorum/archive";
import { MemoryDestination } from "@kvorum/archive/testing";
import { FaultWorld, runSeeds } from "@kvorum/testkit/faults";
import { ModelCluster } from "./testing/simulation/cluster.ts";
import { loadModel } from "./testing/simulation/model-state.ts";
import { SETTINGS } from "./testing/simulation/scenario.ts";
import { verifyChain, withCheckedObjects } from "./verify/verify.ts";

async function writeArchive(): Promise<ModelCluster> {
  const world = new FaultWorld(1);
  const cluster = new ModelCluster(world, { ...SETTINGS, fullIntervalMs: 8000 });
  for (const member of cluster.members) member.start();
  const stop = world.every([500, 2000], () => cluster.write());
  await world.run(20_000);
  stop();
  await world.run(20_000);
  return cluster;
}

const namesIn = (text: string): string[] =>
  text.match(/\S+\/(full|log)\/[\w.-]+(?= is| has)/g) ?? [];

test("list, verify and restore agree about damaged archives, and name the objects", async () => {
  const { store, history } = await writeArchive();
  const originals = [...store.objects];
  await runSeeds(40, async (world) => {
    const { random } = world;
    const destination = new MemoryDestination();
    const { objects } = destination;
    for (const [name, bytes] of originals) objects.set(name, bytes);
    const mutated = Array.from({ length: 1 + random.below(2) }, () => {
      const [name, bytes] = random.pick(originals);
      const at = random.below(bytes.length - 1);
      const [kind, contents] = random.pick(
        Object.entries({
          lost: null,
          emptied: Buffer.alloc(0),
          truncated: bytes.subarray(0, at),
          flipped: Buffer.from(bytes.with(at, bytes[at]! ^ 1)),
          doubled: Buffer.concat([bytes, bytes]),
          misplaced: random.pick(originals.filter(([other]) => other !== name))[1],
        }),
      );
      world.note(`${kind} ${name}`);
      if (contents === null) objects.delete(name);
      else objects.set(name, contents);
      return name;
    });

    const archive = new Archive(destination);
    const context = { archive, load: loadModel, workDirectory: "" };
    const chains = await archive.chains();
    const [listed] = await summarize(
      archive,
      [await withCheckedObjects(context, chains[0]!, { nowMs: 0 })],
      0,
    );
    const verified = (await verifyChain(context, chains[0]!, { nowMs: 0 })).problems.map(
      ({ object }) => object,
    );
    assert.deepEqual(new Set(listed!.problems.flatMap(namesIn)), new Set(verified));
    // No restore reads a heartbeat, and a lost manifest can look like an interrupted upload.
    const isHarmless = (name: string) =>
      name.endsWith(".idle") || (name.endsWith(".json") && !objects.has(name));
    if (mutated.length === 1 && !isHarmless(mutated[0]!)) assert.deepEqual(verified, mutated);

    for (const { state: expected } of history.slice(chains[0]!.fulls[0]!.chainStart.index)) {
      for (const kind of ["index", "revision"] as const) {
        const value = expected[kind];
        const outcome = await findRestorePoint(archive, chains, { kind, value }, "")
          .then((point) => replayTo(context, point))
          .catch((error: unknown) =>
            error instanceof BackupError ? error.message : Promise.reject(error),
          );
        const isOffered = listed!.ranges.some(
          ({ from, to }) => from[kind] <= value && value <= to[kind],
        );
        assert.equal(
          typeof outcome !== "string",
          isOffered,
          `${kind} ${value}: ${JSON.stringify(outcome)}`,
        );
        if (typeof outcome !== "string") assert.equal(outcome.digest().hashKv, expected.hash);
        else if (!mutated.some(isHarmless))
          assert.ok(
            namesIn(outcome).some((name) => verified.includes(name)),
            outcome,
          );
      }
    }
  });
});
