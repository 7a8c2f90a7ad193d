import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import { Histogram } from "@kvorum/telemetry";
import type { Disk } from "../disk/disk.ts";
import { Snapshots } from "./snapshots.ts";

interface Bench {
  readonly snapshots: Snapshots;
  readonly recorded: number[];
  /** Callbacks that each complete the write of a `.snap` file. */
  readonly saved: (() => void)[];
}

function bench(durableAppliedIndex: number): Bench {
  const recorded: number[] = [];
  const saved: (() => void)[] = [];
  const disk = {
    memberId: 1n,
    snapshot: { index: 0, term: 0 },
    backend: { durableAppliedIndex },
    snapshotFiles: {
      saveAsync: (_snapshot: raftpb.Snapshot, done: (error: Error | null) => void) =>
        saved.push(() => done(null)),
    },
    wal: {
      isSyncing: false,
      saveSnapshot: ({ index }: { index: number }) => recorded.push(index),
      release: () => {},
    },
    log: { firstIndex: () => 1, term: () => 0, createSnapshot: () => {} },
    store: { members: { list: [], removedIds: [], clusterVersion: null } },
  };
  const snapshots = new Snapshots({
    disk: disk as unknown as Disk,
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    settings: { snapshotCount: 10, maxWalFiles: 0, maxSnapshotFiles: 0 },
    logger: { info: () => {} } as never,
    confStateAt: () => raftpb.createConfState(),
    metrics: {
      snapMarshalDuration: new Histogram([]),
      snapFsyncDuration: new Histogram([]),
      snapSaveDuration: new Histogram([]),
    },
    recorded: () => {},
    guarded: (action) => action(),
    failed: (error) => {
      throw error;
    },
  });
  return { snapshots, recorded, saved };
}

test("Snapshots records its snapshot in the log once the file is durable", () => {
  const { snapshots, recorded, saved } = bench(148);
  snapshots.check();
  assert.deepEqual(recorded, []);
  saved[0]!();
  assert.deepEqual(recorded, [148]);
});

test("Snapshots does not record a snapshot after a newer one arrives from the leader", () => {
  const { snapshots, recorded, saved } = bench(148);
  snapshots.check();
  snapshots.superseded(186);
  saved[0]!();
  assert.deepEqual(recorded, []);
  snapshots.check();
  assert.equal(saved.length, 1);
});
