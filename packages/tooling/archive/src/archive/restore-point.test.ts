import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeMetadata } from "../format/metadata.ts";
import { manifestName } from "../format/names.ts";
import { HOUR_MS, SketchedArchive } from "../testing/sketched-archive.ts";
import { findRestorePoint, type Target } from "./restore-point.ts";
import { summarize } from "./summary.ts";

const LATEST: Target = { kind: "latest" };
const at = (value: number): Target => ({ kind: "time", value });

async function find({ archive }: SketchedArchive, target: Target, chainName = "") {
  const { chain, stop } = await findRestorePoint(
    archive,
    await archive.chains(),
    target,
    chainName,
  );
  return [chain.name, stop.value];
}

test("a time selects the last mark that is not after it", async () => {
  const sketch = new SketchedArchive();
  const chain = sketch.startChain();
  const startMs = sketch.timeMs;
  for (let i = 0; i < 20; i++) sketch.segment(10, 1);
  assert.deepEqual(await find(sketch, at(startMs + 12 * HOUR_MS - 1)), [chain, 115]);
  assert.deepEqual(await find(sketch, at(startMs + 12 * HOUR_MS)), [chain, 125]);
  assert.deepEqual(await find(sketch, at(startMs + 99 * HOUR_MS)), [chain, 205]);
  await assert.rejects(find(sketch, at(startMs - 1)), /does not contain time .*\n.*from index 5 /);
});

test("a time in a gap is an error that names the last restorable point", async () => {
  const sketch = new SketchedArchive();
  const first = sketch.startChain();
  sketch.segment(10, 1);
  const lost = sketch.segment(10, 1);
  sketch.segment(10, 1);
  sketch.write(10, 2);
  const second = sketch.startChain();
  const betweenChains = at(sketch.timeMs - HOUR_MS);
  await assert.rejects(
    find(sketch, betweenChains),
    new RegExp(`has a gap .* --index 35 --chain ${first}`),
  );
  assert.deepEqual(await find(sketch, LATEST), [second, 45]);
  sketch.destination.objects.delete(lost);
  await assert.rejects(
    find(sketch, betweenChains),
    new RegExp(`${lost} is missing.*index 15 \\(revision 11\\)`),
  );
});

test("after a cluster was emptied, the chain must be named", async () => {
  const sketch = new SketchedArchive();
  const first = sketch.startChain();
  sketch.segment(10, 1);
  Object.assign(sketch, { index: 5, revision: 1 });
  sketch.startChain();
  sketch.segment(50, 1);
  sketch.full();
  await assert.rejects(
    find(sketch, LATEST),
    /2 chains match the latest state; select one with --chain/,
  );
  await assert.rejects(find(sketch, { kind: "revision", value: 3 }), /2 chains match revision 3/);
  assert.deepEqual(await find(sketch, LATEST, first), [first, 15]);
  await assert.rejects(find(sketch, LATEST, "typo"), /there is no chain "typo"/);
});

test("a newer chain without its snapshot is reported instead of restoring older data", async () => {
  const sketch = new SketchedArchive();
  sketch.startChain();
  sketch.segment(10, 1);
  const second = sketch.startChain();
  sketch.segment(10, 1);
  sketch.destination.objects.delete(manifestName(second, 15));
  await assert.rejects(find(sketch, LATEST), new RegExp(`chain ${second} has no full snapshot`));
});

async function warningAt({ archive }: SketchedArchive, timeMs: number) {
  const { stop, warning } = await findRestorePoint(archive, await archive.chains(), at(timeMs), "");
  return `${stop.value}: ${warning}`;
}

test("a time after the last write is certain only up to the last heartbeat", async () => {
  const sketch = new SketchedArchive();
  sketch.startChain();
  sketch.segment(10, 1);
  const laterMs = sketch.timeMs + HOUR_MS;
  assert.match(await warningAt(sketch, laterMs), /^15: .* cannot show .* ends at 2026-01-01T01:00/);
  sketch.heartbeat(2);
  assert.equal(await warningAt(sketch, laterMs), "15: null");
});

test("a heartbeat reveals that the newest segment has been lost", async () => {
  const sketch = new SketchedArchive();
  const chain = sketch.startChain();
  const lost = sketch.segment(10, 1);
  sketch.heartbeat(1);
  sketch.destination.objects.delete(lost);
  assert.deepEqual(await find(sketch, LATEST), [chain, 15]);
  const [summary] = await summarize(sketch.archive, await sketch.archive.chains(), 0);
  assert.deepEqual([summary!.problems, summary!.ranges[0]!.to.index], [[`${lost} is missing`], 5]);
});

test("a time fails if the clock passed it twice, because it was briefly a day ahead", async () => {
  const sketch = new SketchedArchive();
  sketch.startChain();
  sketch.segment(1, 1);
  const jumpMs = sketch.timeMs;
  sketch.jumpClock(24);
  sketch.segment(1, 1);
  sketch.full();
  sketch.jumpClock(-24);
  for (let i = 0; i < 2; i++) sketch.segment(1, 1);
  assert.equal(await warningAt(sketch, jumpMs - 1), "5: null");
  assert.match(await warningAt(sketch, jumpMs + HOUR_MS), /^6: .* its clock jumped/);
  await assert.rejects(warningAt(sketch, sketch.timeMs - 1), /more than once.*index 6.*index 8/s);
});

test("a time before a snapshot is uncertain if the marks of the snapshot's last entries were lost", async () => {
  for (const [clockEpoch, expected] of [
    [1, /^6: null/],
    [0, /^6: .* cannot show.*0007-0+8\.seg replaces a lost segment/],
    [2, /^6: .* cannot show.*Z$/],
  ] as const) {
    const sketch = new SketchedArchive();
    sketch.startChain();
    sketch.segment(1, 1);
    sketch.write(1, 2);
    const beforeSnapshotMs = sketch.timeMs - HOUR_MS;
    sketch.full();
    sketch.clockEpoch = clockEpoch;
    sketch.segment(1, 1);
    assert.match(await warningAt(sketch, beforeSnapshotMs), expected);
  }
});

test("only the first mark past a snapshot shows whether the time before it was observed", async () => {
  for (const [epochs, expected] of [
    [[0, 1], /^6: .* lost segment/],
    [[1, 0], /^6: null/],
  ] as const) {
    const sketch = new SketchedArchive();
    sketch.startChain();
    sketch.segment(1, 1);
    sketch.write(1, 2);
    const { timeMs } = sketch.full();
    const name = sketch.segment(2, 1);
    const marks = epochs.map((epoch, i) => [8 + i, 4 + i, timeMs + i, epoch] as const);
    sketch.destination.objects.set(
      name,
      encodeMetadata({ ...(await sketch.archive.header(name)), marks }),
    );
    assert.match(await warningAt(sketch, timeMs - HOUR_MS), expected);
  }
});

test("a snapshot's time bounds the writes before it, even without their marks", async () => {
  const sketch = new SketchedArchive();
  sketch.startChain();
  sketch.segment(1, 1);
  sketch.write(1, 0);
  sketch.timeMs += 500;
  const { timeMs } = sketch.full();
  await assert.rejects(warningAt(sketch, timeMs - 1), /is missing.*--index 6/);
  sketch.clockEpoch = 0;
  sketch.segment(1, 1);
  assert.equal(await warningAt(sketch, timeMs - 1), "6: null");
});

test("a mark at a snapshot's index takes precedence over the snapshot's time", async () => {
  const sketch = new SketchedArchive();
  sketch.startChain();
  sketch.segment(1, 1);
  sketch.write(0, 2);
  assert.equal(await warningAt(sketch, sketch.full().timeMs - HOUR_MS), "6: null");
});

test("a time that the clock passed twice is rejected with both candidates", async () => {
  const sketch = new SketchedArchive();
  sketch.startChain();
  for (let i = 0; i < 3; i++) sketch.segment(1, 1);
  sketch.jumpClock(-2);
  for (let i = 0; i < 2; i++) sketch.segment(1, 1);
  await assert.rejects(
    find(sketch, at(sketch.timeMs - 1)),
    /--index\n {2}index 7 .*\n {2}index 9 /,
  );
});

test("a chain is not listed as current while its writer is behind the cluster", async () => {
  const sketch = new SketchedArchive();
  const currentAt = async () =>
    (await summarize(sketch.archive, await sketch.archive.chains(), 0))[0]!.currentAt;
  sketch.startChain();
  sketch.clockEpoch = 0;
  sketch.segment(10, 1);
  assert.equal(await currentAt(), null);
  sketch.clockEpoch = 2;
  sketch.heartbeat(1);
  assert.equal(await currentAt(), new Date(sketch.timeMs).toISOString());
});

test("an unreadable old manifest stops only the times that a clock passed twice", async () => {
  const sketch = new SketchedArchive();
  sketch.destination.unreadable.add(manifestName(sketch.startChain(), 5));
  sketch.segment(1, 1);
  const { timeMs } = sketch.full();
  for (let i = 0; i < 4; i++) sketch.segment(1, 1);
  sketch.full();
  sketch.jumpClock(-2);
  for (let i = 0; i < 4; i++) sketch.segment(1, 1);
  assert.equal(await warningAt(sketch, timeMs + 1.5 * HOUR_MS), "7: null");
  await assert.rejects(warningAt(sketch, timeMs + 3.5 * HOUR_MS), /unreadable.* --index 9 /);
  assert.equal(await warningAt(sketch, timeMs + 5.5 * HOUR_MS), "13: null");
});
