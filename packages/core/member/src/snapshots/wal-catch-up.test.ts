import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import { MemoryStorage, type Message, MessageType, RawNode } from "@kvorum/raft";
import { MemoryFileSystem, purgeSegments, Wal } from "@kvorum/storage";
import type { Disk } from "../disk/disk.ts";
import { recordLog } from "../testing/fakes.ts";
import { EntryRing } from "./entry-ring.ts";
import { WalCatchUp } from "./wal-catch-up.ts";

const directory = "/wal";
const confState = { ...raftpb.createConfState(), voters: [1n], learners: [2n] };

function entries(first: number, count: number, Term: number): raftpb.Entry[] {
  return Array.from({ length: count }, (_, i) => ({
    Type: 0,
    Index: first + i,
    Term,
    Data: new Uint8Array(100),
  }));
}

/** A leader whose entries are only in its WAL: 500 of term 1, and then 500 of term 2. */
function leader(catchUpLogBytes: number, sizeInUseBytes = 0, segmentBytes = 8192) {
  const fileSystem = new MemoryFileSystem();
  const wal = Wal.create({
    directory,
    fileSystem,
    metadata: Uint8Array.of(8, 1),
    segmentBytes,
  });
  const log = new MemoryStorage();
  const write = (count: number, term: number): void => {
    for (let i = 0; i < count; i += 50) {
      const batch = entries(log.lastIndex() + 1, 50, term);
      log.append(batch);
      log.setHardState({ term, vote: 0n, commit: log.lastIndex() });
      wal.append({ entries: batch, hardState: log.hardState() });
      wal.sync();
    }
    log.createSnapshot(log.lastIndex(), { confState, data: null });
    log.compact(log.lastIndex());
    wal.release(log.lastIndex());
  };
  write(500, 1);
  write(500, 2);
  const time = new FakeTime();
  const { log: logger, lines } = recordLog();
  const follower = { id: 2n, match: 0, recentActive: true };
  const state = { progress: [follower], arePeersActive: true, resume: (): void => {} };
  const disk = {
    fileSystem,
    wal,
    log,
    backend: { sizeInUseBytes },
    directory: { walDirectory: directory },
  };
  const recentLog = {
    ring: new EntryRing(),
    start: { index: Number.POSITIVE_INFINITY, term: null as number | null },
  };
  const scheduler = new Scheduler({ clock: time, timers: time });
  const catchUp = new WalCatchUp({
    recentLog,
    disk: disk as unknown as Disk,
    settings: { catchUpLogBytes },
    clock: time,
    scheduler,
    logger,
    progress: () => state.progress,
    arePeersActiveSince: () => state.arePeersActive,
    resume: () => state.resume(),
    failed: (error) => assert.fail(String(error)),
  });
  /** Describes what the follower is sent after any pending read. */
  const sent = (next: number): string => {
    const result = catchUp.entriesFor({ ...follower, next }, 1);
    if (result === "compacted") return "snapshot";
    if (result !== "pending")
      return `${result.entries[0]!.Index} after term ${result.previousTerm}`;
    time.advance(1);
    return sent(next);
  };
  const purge = () =>
    purgeSegments({ fileSystem, directory, keep: 1, retentions: catchUp.retentions() });
  return {
    catchUp,
    fileSystem,
    follower,
    lines,
    log,
    purge,
    recentLog,
    scheduler,
    sent,
    state,
    time,
    write,
  };
}

test("a follower is served from the WAL unless it is empty or a snapshot is cheaper", () => {
  assert.deepEqual([501, 502, 501, 20].map(leader(1e6).sent), [
    "501 after term 1",
    "502 after term 2",
    "501 after term 1",
    "20 after term 1",
  ]);
  assert.equal(leader(1e6).sent(1), "snapshot");
  assert.equal(leader(20_000).sent(500), "snapshot");
  assert.equal(leader(20_000).sent(900), "900 after term 2");
  assert.equal(leader(0, 1e6).sent(900), "snapshot");
  assert.equal(leader(0, 1e8).sent(900), "900 after term 2");
});

test("recent entries are kept in the WAL and served from it, however small the store is", () => {
  const site = leader(0, 1e6);
  site.recentLog.start = { index: 0, term: 0 };
  assert.equal(site.sent(1), "1 after term 0");
  for (const change of [{}, { progress: [], arePeersActive: false }]) {
    const { purge, recentLog, sent, state } = leader(0, 1e6);
    recentLog.start = { index: 400, term: null };
    Object.assign(state, change);
    assert.ok(purge().length > 0);
    assert.deepEqual([501, 401, 400].map(sent), [
      "501 after term 1",
      "401 after term 1",
      "snapshot",
    ]);
  }
});

test("recent entries keep no extra segments while no member lags", () => {
  for (const progress of [[], [{ id: 2n, match: 1000, recentActive: true }]]) {
    const { fileSystem, lines, purge, recentLog, sent, state } = leader(0, 1e6);
    recentLog.start = { index: 0, term: 0 };
    state.progress = progress;
    purge();
    assert.ok(fileSystem.list(directory).filter((name) => name.endsWith(".wal")).length <= 2);
    assert.equal(sent(1), "snapshot");
    assert.deepEqual(lines, []);
  }
});

test("a follower that received a slow snapshot continues from the WAL, beyond the limit", () => {
  const { catchUp, purge, sent, time, write } = leader(1);
  assert.equal(sent(10), "snapshot");
  write(1000, 3);
  time.advance(3_600_000);
  catchUp.tick(time.monotonicMs());
  assert.ok(purge().length > 0, "the segments before the snapshot are not needed");
  assert.equal(sent(1001), "1001 after term 2");
});

test("segments are released once the follower has caught up, is unresponsive or is no longer led", () => {
  const changes: ((site: ReturnType<typeof leader>) => unknown)[] = [
    ({ follower }) => Object.assign(follower, { match: 2000 }),
    ({ follower }) => Object.assign(follower, { recentActive: false }),
    ({ state }) => state.progress.pop(),
  ];
  for (const change of changes) {
    const site = leader(1);
    site.sent(10);
    site.write(1000, 3);
    site.purge();
    change(site);
    site.catchUp.tick(site.time.monotonicMs() + 120_001);
    assert.ok(site.purge().length > 5);
  }
});

test("a member that does not lead retains segments only while a peer is missing", () => {
  const { purge, state } = leader(1e6);
  Object.assign(state, { progress: [], arePeersActive: false });
  assert.deepEqual(purge(), []);
  state.arePeersActive = true;
  assert.ok(purge().length > 5);
});

test("a corrupt segment is logged, and the follower is sent a snapshot", () => {
  const { fileSystem, lines, sent } = leader(1e6);
  const name = fileSystem.list(directory).find((one) => one.endsWith(".wal"));
  fileSystem.open(`${directory}/${name}`, "write").write(1000, Uint8Array.of(0xff));
  assert.equal(sent(20), "snapshot");
  assert.match(lines.at(-1)!, /^warn: failed to read the WAL/);
});

/** Elects the site's member, and returns its exchange with a follower that has `stale`. */
function replicate({ catchUp, log, state, time }: ReturnType<typeof leader>, stale: MemoryStorage) {
  stale.setInitialConfState(confState);
  const storages = [log, stale];
  const nodes = storages.map(
    (storage, i) =>
      new RawNode({
        id: BigInt(i + 1),
        storage,
        archive: catchUp,
        draw: () => 0,
        electionTicks: 10,
        heartbeatTicks: 1,
        maxMessageBytes: 2000,
      }),
  );
  state.resume = () => nodes[0]!.resumeReplication(2n);
  const messages: Message[] = [];
  for (let round = 0; round < 60; round++) {
    time.advance(1);
    for (const [i, node] of nodes.entries()) {
      node.tick();
      while (node.hasReady()) {
        const ready = node.ready();
        storages[i]!.append(ready.entries);
        messages.push(...ready.messages);
        for (const message of ready.messages) nodes[1 - i]!.step(message);
        node.advance();
      }
    }
  }
  return messages;
}

test("a new leader sends the ring's entries with its first entry, and does not read the WAL", () => {
  for (const [lag, sizes] of [
    [5, [6]],
    [20, [18, 3]],
  ] as const) {
    const site = leader(1e6);
    site.recentLog.start = { index: 0, term: 0 };
    site.recentLog.ring.add(entries(901, 100, 2));
    const stale = new MemoryStorage();
    stale.append([...entries(1, 500, 1), ...entries(501, 500 - lag, 2)]);
    const appends = replicate(site, stale).filter(
      (one) => one.entries.length > 0 && one.index < 1000,
    );
    assert.deepEqual([...new Set(appends.map((one) => one.entries.length))], sizes);
    assert.deepEqual([stale.term(1001), site.lines], [3, []]);
  }
});

test("raft replaces a follower's long conflicting tail from the WAL after a few probes", () => {
  const stale = new MemoryStorage();
  stale.append(entries(1, 800, 1));
  stale.setHardState({ term: 1, vote: 0n, commit: 480 });
  const messages = replicate(leader(1e6), stale);
  assert.deepEqual(
    [500, 501, 800, 1001].map((index) => stale.term(index)),
    [1, 2, 2, 3],
  );
  assert.ok(messages.every(({ type }) => type !== MessageType.MsgSnap));
  assert.ok(messages.filter(({ reject }) => reject).length < 20);
});

test("recent entries are read in one step from the end of a long segment, ahead of scans", (t) => {
  const { catchUp, follower, log, recentLog, scheduler, write } = leader(0, 1e6, 64e6);
  write(23_000, 2);
  const next = log.lastIndex() - 100;
  recentLog.start = { index: next - 1, term: null };
  const post = t.mock.method(scheduler, "post", () => {});
  assert.equal(catchUp.entriesFor({ ...follower, next }, 1), "pending");
  const [priority, step] = post.mock.calls[0]!.arguments;
  assert.deepEqual([priority, step!(0)], ["history", false]);
  assert.equal(typeof catchUp.entriesFor({ ...follower, next }, 1), "object");
});

test("the part of a segment that a seek skips does not count as missing log", () => {
  assert.equal(leader(20_000, 0, 64e6).sent(900), "900 after term 2");
  assert.equal(leader(20_000, 0, 64e6).sent(700), "snapshot");
});
