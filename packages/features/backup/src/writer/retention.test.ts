import assert from "node:assert/strict";
import { test } from "node:test";
import { fullDataName, manifestName, type ParsedName, parseName } from "@kvorum/archive";
import { HOUR_MS, SketchedArchive } from "@kvorum/archive/testing";
import { testSeeds } from "@kvorum/base/testing";
import * as fc from "fast-check";
import { verifyReplacement } from "../verify/verify-replacement.ts";
import { applyRetention } from "./retention.ts";

const clean = (sketch: SketchedArchive, hours: number, keepDaily = 0) =>
  applyRetention(
    sketch.archive,
    { windowMs: hours * HOUR_MS, keepDaily, clusterId: sketch.clusterId },
    sketch,
    (full) =>
      verifyReplacement(
        {
          archive: sketch.archive,
          workDirectory: "",
          load: () => assert.fail("no replay is expected"),
        },
        full,
        "checksums",
      ),
  );

const namesOf = (sketch: SketchedArchive, chain = "") =>
  [...sketch.destination.objects.keys()].filter((name) => name.startsWith(chain));

/** An independent model of a restore: a complete full snapshot, then segments without a gap. */
function canRestore(all: readonly ParsedName[], chain: string, index: number): boolean {
  const objects = all.filter((object) => object.chain === chain);
  return objects.some((full) => {
    if (full.kind !== "manifest" || full.index > index) return false;
    if (
      objects.filter(({ kind, index: at }) => kind === "full-data" && at === full.index).length < 2
    )
      return false;
    for (let next = full.index + 1; next <= index; next++) {
      if (!objects.some((one) => one.kind === "segment" && one.first <= next && next <= one.index))
        return false;
    }
    return true;
  });
}

const event = fc.record({
  kind: fc.constantFrom(
    ...Array<string>(5).fill("segment"),
    "full",
    "full",
    "full within a segment",
    "gap",
    "restore",
    "emptied",
    "other cluster",
  ),
  count: fc.integer({ min: 1, max: 3 }),
  hours: fc.integer({ min: 1, max: 20 }),
});

test("retention never removes what a restore inside the window needs", async () => {
  const inputs = [
    fc.array(event, { minLength: 10, maxLength: 40 }),
    fc.integer({ min: 1, max: 72 }),
    fc.nat(3),
  ] as const;
  let removedCount = 0;
  const property = fc.asyncProperty(...inputs, async (events, windowHours, keepDaily) => {
    const sketch = new SketchedArchive();
    const points = [{ chain: sketch.startChain(), ...sketch.point }];
    const frozen = new Map<string, string[]>();
    for (const { kind, count, hours } of events) {
      if (kind === "full within a segment") {
        sketch.write(count, hours);
        sketch.full();
        points.push({ chain: sketch.chain, ...sketch.point });
      }
      sketch.segment(count, hours);
      points.push({ chain: sketch.chain, ...sketch.point });
      if (kind === "full") sketch.full();
      if (kind === "emptied" || kind === "other cluster")
        frozen.set(sketch.chain, namesOf(sketch, sketch.chain));
      if (kind === "gap") sketch.write(count, hours);
      if (kind === "restore") Object.assign(sketch, { index: 5, revision: sketch.revision + 1e9 });
      if (kind === "emptied") Object.assign(sketch, { index: 5, revision: 1 });
      if (kind === "other cluster") sketch.clusterId += "0";
      if (["gap", "restore", "emptied", "other cluster"].includes(kind)) {
        points.push({ chain: sketch.startChain(), ...sketch.point });
      }

      const fullsBefore = namesOf(sketch).filter((name) => name.endsWith(".json"));
      removedCount += (await clean(sketch, windowHours, keepDaily)).removedCount;
      const names = namesOf(sketch);
      const objects = names.map((name) => parseName(name)!);
      // The last point before the window defines the state at the start of the window.
      const start = points.findLastIndex(
        ({ timeMs }) => timeMs <= sketch.timeMs - windowHours * HOUR_MS,
      );
      for (const { chain, index } of points.slice(Math.max(0, start))) {
        assert.ok(canRestore(objects, chain, index), `index ${index} of ${chain}`);
      }
      for (const name of fullsBefore.slice(-2)) assert.ok(names.includes(name), name);
      for (const [chain, kept] of frozen) assert.deepEqual(namesOf(sketch, chain), kept);
    }
  });
  for (const seed of testSeeds("1")) await fc.assert(property, { seed, numRuns: 40 });
  assert.ok(removedCount > 100);
});

function everySixHours(days: number): SketchedArchive {
  const sketch = new SketchedArchive();
  sketch.startChain();
  for (let i = 0; i < 4 * days; i++) {
    sketch.segment(1, 6);
    sketch.full();
  }
  return sketch;
}

test("retention keeps the window, the last snapshot of earlier days, and foreign files", async () => {
  const sketch = everySixHours(6);
  const foreign = ["notes.txt", `${sketch.chain}/full/copy.db`];
  for (const name of foreign) sketch.destination.objects.set(name, Buffer.alloc(1));
  await clean(sketch, 12, 3);
  const [chain] = await sketch.archive.chains();
  assert.deepEqual(
    chain!.fulls.map(({ timeMs }) => new Date(timeMs).toISOString().slice(8, 13)),
    ["04T18", "05T18", "06T12", "06T18", "07T00"],
  );
  assert.equal(chain!.segments.length, 2);
  assert.deepEqual(chain!.strays, []);
  for (const name of foreign) assert.ok(sketch.destination.objects.has(name));
});

test("retention removes nothing while the snapshot that replaces it is corrupt", async () => {
  const sketch = everySixHours(2);
  const name = fullDataName((await sketch.archive.chains())[0]!.fulls.at(-3)!, "db");
  sketch.destination.objects.set(name, Buffer.from("altered"));
  const { removedCount, damage } = await clean(sketch, 12);
  assert.equal(removedCount, 0);
  assert.ok(damage[0]!.message.includes(name));
});

test("retention removes nothing while a segment after the replacement is missing or corrupt", async () => {
  for (const isMissing of [true, false]) {
    const sketch = everySixHours(2);
    const { name } = (await sketch.archive.chains())[0]!.segments.at(-2)!;
    if (isMissing) sketch.destination.objects.delete(name);
    else sketch.destination.objects.set(name, Buffer.from("altered"));
    const { removedCount, damage } = await clean(sketch, 12);
    assert.equal(removedCount, 0);
    assert.ok(damage[0]!.message.includes(name));
  }
});

test("retention keeps the files of a snapshot whose manifest the listing omits", async () => {
  const sketch = everySixHours(2);
  const full = (await sketch.archive.chains())[0]!.fulls[3]!;
  sketch.destination.unlisted.add(manifestName(full.chain, full.index));
  assert.ok((await clean(sketch, 12)).removedCount > 0);
  await sketch.archive.checkFull(full);
});

test("retention keeps the chain of an emptied v2-only cluster, but not one before a gap", async () => {
  for (const isEmptied of [true, false]) {
    const sketch = new SketchedArchive();
    const writeV2 = () => {
      sketch.index += 100;
      sketch.segment(0, 6);
      sketch.full();
    };
    const old = sketch.startChain();
    writeV2();
    const names = namesOf(sketch, old);
    sketch.index = isEmptied ? 5 : sketch.index + 10;
    sketch.startChain();
    for (let i = 0; i < 8; i++) writeV2();
    await clean(sketch, 12);
    assert.deepEqual(namesOf(sketch, old), isEmptied ? names : []);
  }
});

for (const side of ["before", "after"]) {
  test(`retention still detects a reset once the chain ${side} it is readable again`, async () => {
    const sketch = everySixHours(1);
    const before = sketch.chain;
    Object.assign(sketch, { index: 5, revision: 1 });
    const after = sketch.startChain();
    const names = namesOf(sketch);
    sketch.segment(100, 1);
    sketch.startChain();
    for (let i = 0; i < 8; i++) {
      sketch.segment(1, 6);
      sketch.full();
    }
    const [denied, kept] = side === "before" ? [before, after] : [after, before];
    for (const name of namesOf(sketch, `${denied}/full`)) sketch.destination.unreadable.add(name);
    const { removedCount, warnings } = await clean(sketch, 12);
    assert.ok(removedCount > 0, "the current chain still expires");
    assert.match(warnings.join(), new RegExp(`^kept chain ${kept}, .* is unreadable: 403$`));
    sketch.destination.unreadable.clear();
    await clean(sketch, 12);
    assert.deepEqual(namesOf(sketch).slice(0, names.length), names);
  });
}

test("an unreadable replacement is a warning, and is not damage", async () => {
  for (const suffix of [".json", ".db.gz"]) {
    const sketch = everySixHours(4);
    await clean(sketch, 12, 3);
    sketch.destination.unreadable.add(
      namesOf(sketch)
        .filter((name) => name.endsWith(suffix))
        .at(-3)!,
    );
    const { removedCount, damage, warnings } = await clean(sketch, 12);
    assert.deepEqual([removedCount, damage], [0, []]);
    assert.match(warnings.join(), /is unreadable/);
  }
});

test("a rejected deletion is a warning", async () => {
  const sketch = everySixHours(2);
  sketch.destination.remove = () => Promise.reject(new Error("object is locked"));
  assert.deepEqual(await clean(sketch, 12), {
    removedCount: 0,
    warnings: ["cannot remove an expired backup: object is locked"],
    damage: [],
  });
});

test("retention is not affected by a wall clock that jumps forward", async () => {
  const sketch = everySixHours(1);
  sketch.jumpClock(10_000);
  assert.equal((await clean(sketch, 48)).removedCount, 0);
  sketch.write(0, 48);
  assert.ok((await clean(sketch, 48)).removedCount > 0);
});

test("a backward clock jump expires nothing in a chain whose archive clock is behind", async () => {
  const sketch = new SketchedArchive();
  sketch.write(0, 100);
  sketch.startChain();
  sketch.jumpClock(-100);
  for (let i = 0; i < 3; i++) {
    sketch.segment(1, 1);
    sketch.full();
  }
  // The member that applies the retention has a correct wall clock, and its archive clock is ahead.
  sketch.jumpClock(100);
  sketch.archiveClockMs += 1000 * HOUR_MS;
  assert.equal((await clean(sketch, 48)).removedCount, 0);
  sketch.archiveClockMs -= 1000 * HOUR_MS;
  sketch.heartbeat(48);
  assert.ok((await clean(sketch, 48)).removedCount > 0);
});

test("chains that each start with a time in the future do not suspend retention", async () => {
  const sketch = new SketchedArchive();
  for (let chains = 0; chains < 4; chains++) {
    sketch.jumpClock(10_000);
    sketch.startChain();
    sketch.jumpClock(-10_000);
    for (let i = 0; i < 4; i++) {
      sketch.segment(1, 6);
      sketch.full();
    }
  }
  assert.ok((await clean(sketch, 48)).removedCount > 0);
});

test("a backdated snapshot of a replaced chain is kept as a daily snapshot", async () => {
  const sketch = new SketchedArchive();
  sketch.startChain();
  sketch.jumpClock(-100);
  sketch.segment(1, 1);
  const { chain, index } = sketch.full();
  sketch.jumpClock(100);
  sketch.write(1, 1);
  sketch.startChain();
  for (let i = 0; i < 12; i++) {
    sketch.segment(1, 6);
    sketch.full();
  }
  assert.ok((await clean(sketch, 48, 30)).removedCount > 0);
  assert.ok(namesOf(sketch).includes(manifestName(chain, index)));
});

test("retention does not shorten a chain that an unreadable later chain may protect", async () => {
  const sketch = everySixHours(2);
  Object.assign(sketch, { index: 5, revision: 1 });
  for (const name of namesOf(sketch, sketch.startChain())) sketch.destination.unreadable.add(name);
  const { removedCount, warnings } = await clean(sketch, 12);
  assert.equal(removedCount, 0);
  assert.match(warnings.join(), /may be protected/);
});

test("one unreadable old manifest does not stop the retention of its chain", async () => {
  const sketch = everySixHours(2);
  sketch.destination.unreadable.add(manifestName(sketch.chain, 5));
  const { removedCount, warnings } = await clean(sketch, 12);
  assert.ok(removedCount > 0);
  assert.deepEqual(warnings, []);
});

test("a chain whose only manifest is unreadable is not an unfinished upload", async () => {
  const sketch = new SketchedArchive();
  const chain = sketch.startChain();
  sketch.heartbeat(1);
  const names = namesOf(sketch);
  sketch.destination.unreadable.add(manifestName(chain, 5));
  sketch.write(1, 48);
  sketch.startChain();
  sketch.segment(1, 24);
  await clean(sketch, 12);
  assert.deepEqual(namesOf(sketch, chain), names);
});

test("the snapshots of a member whose two clocks are behind expire no sooner than others", async () => {
  const slow = Object.assign(new SketchedArchive(), { peerOffsetsMs: [100 * HOUR_MS] });
  slow.startChain();
  slow.segment(1, 1);
  slow.full();
  // From here on, `slow` has the clocks of another member.
  slow.write(0, 100);
  slow.peerOffsetsMs = [];
  slow.write(0, 23);
  assert.equal((await clean(slow, 24)).removedCount, 0);
  slow.write(0, 1);
  assert.ok((await clean(slow, 24)).removedCount > 0);
});

test("a peer's fast clock does not delay retention", async () => {
  const sketch = Object.assign(new SketchedArchive(), { peerOffsetsMs: [100 * HOUR_MS] });
  sketch.startChain();
  sketch.segment(1, 1);
  sketch.full();
  sketch.write(0, 24);
  assert.ok((await clean(sketch, 24)).removedCount > 0);
});
