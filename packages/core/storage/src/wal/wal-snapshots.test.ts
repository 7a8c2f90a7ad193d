/** Tests how snapshot records affect the hard state, the end of the log and the segments' names. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import {
  create,
  directory,
  entries,
  firstSegment,
  freshDisk,
  open,
  save,
  state,
} from "../testing/wal-fixture.ts";
import { LockedLog } from "./locked-log.ts";
import type { Wal } from "./wal.ts";

const at = (index: number) => ({ index, term: 1, confState: null });

/** Creates a log with five entries, whose commit index of 4 is deferred. */
function shortLog() {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 5), state(1));
  save(wal, [], state(4));
  return { disk, wal };
}

/** Cuts the log without appending an entry. */
function fillWithVotes(wal: Wal, commit: number): void {
  for (let term = 2; term < 200; term++) save(wal, [], state(commit, term));
}

test("a snapshot record is synced with a commit index that covers it", () => {
  for (const [index, hardState, lastIndex] of [
    [4, null, 5],
    [100, state(100), 100],
  ] as const) {
    const { disk, wal } = shortLog();
    wal.saveSnapshot(at(index), hardState);
    wal.sync();
    assert.deepEqual(wal.synced.lastEntry, { index: lastIndex, term: 1 });
    disk.powerLoss(() => false);
    assert.equal(open(disk, at(index)).hardState?.commit, index);
  }
});

test("a leader's snapshot above the commit index is rejected, because startup would ignore it", () => {
  assert.throws(() => shortLog().wal.saveSnapshot(at(100), state(99)), /above the commit index/);
});

test("a cut after a local snapshot does not hide the later entries of the old segment", () => {
  const { disk, wal } = shortLog();
  wal.saveSnapshot(at(2));
  fillWithVotes(wal, 4);
  wal.saveSnapshot(at(4));
  wal.close();
  assert.deepEqual(open(disk, at(4)).entries, entries(5, 5));
});

test("a cut after a leader's snapshot does not hide its record, also after a restart", () => {
  for (const restarts of [false, true]) {
    const { disk, wal: first } = shortLog();
    first.saveSnapshot(at(100), state(100));
    if (restarts) first.close();
    const wal = restarts ? open(disk, at(100)).wal : first;
    fillWithVotes(wal, 100);
    wal.close();
    assert.equal(open(disk, at(100)).hardState?.term, 199);
  }
});

test("LockedLog reads only the segments from a likely start, and finds the same last snapshot", () => {
  const disk = freshDisk();
  const wal = create(disk);
  for (let first = 1; first < 200; first += 10) {
    save(wal, entries(first, first + 9, 200), state(first + 8));
    if (first % 50 !== 1) continue;
    wal.saveSnapshot({ ...at(first + 5), confState: raftpb.createConfState() });
    wal.sync();
  }
  wal.close();
  const read = (likelyStarts: number[]) => {
    let readsFirstSegment = false;
    const onObsoleteCorruption = () => void (readsFirstSegment = true);
    const log = LockedLog.open({
      fileSystem: disk.fileSystem(),
      directory,
      likelyStarts,
      onObsoleteCorruption,
    });
    log.close();
    assert.equal(log.records.snapshots.at(-1)!.index, 156);
    return readsFirstSegment;
  };
  disk.damage(`${directory}/${firstSegment}`, { offset: 400, mask: 1 });
  // The files at 190 and 200 have no records.
  assert.deepEqual([[156], [106], [200, 156], [200, 190], []].map(read), [
    false,
    false,
    false,
    true,
    true,
  ]);

  const needed = disk
    .fileSystem()
    .list(directory)
    .findLast((name) => name.endsWith(".wal") && Number.parseInt(name.slice(17), 16) <= 156);
  disk.damage(`${directory}/${needed}`, { offset: 400, mask: 1 });
  assert.throws(() => read([156]), { name: "CorruptionError" });
});

test("LockedLog verifies the entries after the last snapshot, even if they precede its record's segment", () => {
  const disk = freshDisk();
  const wal = create(disk);
  for (let first = 1; first < 100; first += 10)
    save(wal, entries(first, first + 9, 200), state(first));
  wal.saveSnapshot({ ...at(5), confState: raftpb.createConfState() });
  wal.sync();
  wal.close();
  disk.damage(`${directory}/${firstSegment}`, { offset: 3000, mask: 1 });
  const options = { fileSystem: disk.fileSystem(), directory, likelyStarts: [90, 5] };
  assert.throws(() => LockedLog.open(options), { name: "CorruptionError" });
});
