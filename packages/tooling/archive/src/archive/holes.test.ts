import assert from "node:assert/strict";
import { test } from "node:test";
import { SketchedArchive } from "../testing/sketched-archive.ts";
import { isUsable, type UsableChain } from "./chains.ts";
import { holesOf } from "./holes.ts";

/**
 * Returns an idle chain with the indexes 50 to 89, and the chains of a second cluster with the same
 * ID. That cluster starts at index 5, before the idle chain's heartbeat.
 */
async function twoHistories(write: (second: SketchedArchive) => void): Promise<UsableChain[]> {
  const idle = new SketchedArchive();
  idle.index = 50;
  idle.startChain();
  idle.segment(39, 1);
  const { revision, timeMs, archiveClockMs } = idle;
  const second = Object.assign(new SketchedArchive(), {
    index: 5,
    revision,
    timeMs,
    archiveClockMs,
  });
  second.startChain();
  write(second);
  idle.heartbeat(1);
  for (const [name, bytes] of second.destination.objects) idle.destination.objects.set(name, bytes);
  return (await idle.archive.chains()).filter(isUsable);
}

const holesIn = (chains: readonly UsableChain[]) =>
  holesOf(chains, () => false).map(({ lastIndex, next }) => [lastIndex + 1, next.index - 1]);

test("a heartbeat does not join a chain to a history that reaches further", async () => {
  const chains = await twoHistories((second) => {
    second.write(200, 0.1);
    second.startChain();
  });
  assert.deepEqual(holesIn(chains), [[6, 204]]);
});

test("a heartbeat does not join a chain to a cluster that lacks its data", async () => {
  const [idle, second] = await twoHistories(() => {});
  const first = { ...second!.fulls[0], chainsAhead: [idle!.name] };
  const chainStart = { ...first.chainStart, timeMs: 0 };
  const end = { ...second!.end, revision: idle!.end.revision - 1 };
  assert.deepEqual(holesIn([idle!, { ...second!, end, fulls: [{ ...first, chainStart }] }]), []);
});

test("a heartbeat does not join a chain to a copy that was restored from its newest state", async () => {
  assert.deepEqual(holesIn(await twoHistories(() => {})), []);
});

test("a heartbeat joins a chain to one with a lower index and a lower revision", async () => {
  const [idle, second] = await twoHistories(() => {});
  const end = { ...second!.end, revision: 1 };
  const fulls = [{ ...second!.fulls[0], revision: 1 }] as const;
  assert.deepEqual(holesIn([idle!, { ...second!, end, fulls }]), [[6, 49]]);
});

for (const [kind, revision, index] of [
  ["restored", 40, 5],
  ["empty", 1, 5],
  ["empty and busy", 1, 200],
] as const) {
  test(`a cluster's next entry leaves no hole next to a chain of the same ID: ${kind}`, async () => {
    const original = Object.assign(new SketchedArchive(), { index: 50 });
    original.startChain();
    original.segment(39, 1);
    const { timeMs, archiveClockMs } = original;
    const chainsAhead = revision < original.revision ? [original.chain] : [];
    const fields = { index, revision, timeMs, archiveClockMs, chainsAhead };
    const second = Object.assign(new SketchedArchive(), fields);
    second.startChain();
    if (index > original.index) second.segment(100, 0.1);
    original.segment(1, 1);
    for (const [name, bytes] of second.destination.objects)
      original.destination.objects.set(name, bytes);
    assert.deepEqual(holesIn((await original.archive.chains()).filter(isUsable)), []);
  });
}
