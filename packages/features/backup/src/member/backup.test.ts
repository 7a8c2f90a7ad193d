import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_S3_SETTINGS } from "@kvorum/archive/settings";
import { parseSize } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { ExtensionHost } from "@kvorum/server/extension";
import { MetricsRegistry } from "@kvorum/telemetry";
import { decide } from "@kvorum/testkit/features";
import type { ArchiverCalls, BackupSettings } from "../writer/protocol.ts";
import { Backups } from "./backups.ts";
import { type Candidate, shouldWrite } from "./election.ts";
import type { Flags } from "./flags.ts";
import { MAX_MARKS } from "./limits.ts";
import { TimeMarks } from "./time-marks.ts";

/** Runs the writer election on every member, and returns the IDs of the resulting writers. */
function writersOf(members: readonly Partial<Candidate>[], mayTakeOver = true): number[] {
  const candidates = members.map(
    (fields, i): Candidate => ({
      id: BigInt(i + 1),
      isLeader: false,
      isWriter: false,
      isHealthy: true,
      hasChain: false,
      ...fields,
    }),
  );
  return candidates
    .filter((self) =>
      shouldWrite(
        self,
        candidates.filter((other) => other !== self),
        mayTakeOver,
      ),
    )
    .map(({ id }) => Number(id));
}

const WRITER = { isWriter: true, hasChain: true };
const FAILING = { isWriter: true, isHealthy: false };

test("the healthy member with the lowest ID becomes the writer, the leader only as a last resort", () => {
  assert.deepEqual(writersOf([{ isLeader: true }, {}, {}]), [2]);
  assert.deepEqual(writersOf([{ isLeader: true }, { isHealthy: false }]), [1]);
  assert.deepEqual(writersOf([{}, {}], false), []);
});

test("a healthy writer stays, and of two the higher ID yields", () => {
  assert.deepEqual(writersOf([{}, { ...WRITER, isLeader: true }]), [2]);
  assert.deepEqual(writersOf([{}, WRITER, WRITER]), [2]);
});

test("failing writers keep trying until another member succeeds", () => {
  assert.deepEqual(writersOf([FAILING, { isWriter: true }, {}]), [1, 2]);
  assert.deepEqual(writersOf([FAILING, FAILING, {}]), [1, 2, 3]);
  assert.deepEqual(writersOf([FAILING, FAILING, WRITER]), [3]);
});

test("the lag is the age of the oldest unarchived mark, and the marks are bounded", () => {
  const marks = new TimeMarks();
  const add = (index: number, timeMs = 100 * index) =>
    marks.add({ index, term: 1, revision: index, timeMs, clockEpoch: 1 }, timeMs);
  for (const index of [1, 2, 3]) add(index);
  assert.equal(add(3, 999).timeMs, 300);
  marks.archived(1);
  assert.equal(marks.lagMs(1000), 800);
  marks.archived(3);
  assert.equal(marks.lagMs(1000), 0);
  for (let index = 4; index < 3 * MAX_MARKS; index++) add(index);
  const kept = marks.from(0, Number.POSITIVE_INFINITY);
  assert.ok(kept.length <= MAX_MARKS);
  assert.equal(kept.at(-1)!.index, 3 * MAX_MARKS - 1);
});

test("flags that would leave the operator without the expected backup prevent startup", () => {
  const url = "--backup-url=file:///backups";
  for (const [flags, message] of [
    [["--backup-retention=24h"], "--backup-retention needs --backup-url"],
    [[url, "--backup-s3-region=eu"], "--backup-s3-region needs a --backup-url of the form s3:"],
    [[url, "--backup-segment-interval=0"], "must be at least 100ms"],
    [[url, "--backup-retention=0"], "must be positive"],
    [[url, "--backup-max-backlog=lots"], "must be a size"],
    [[url, "--backup-age-recipient="], "--backup-age-recipient is empty"],
    [[url, "--backup-age-identity-file=key"], "does not encrypt"],
  ] as const) {
    const { decision, output } = decide({ flags });
    assert.equal(decision.action, "exit");
    assert.ok(output.join("").includes(message), output.join(""));
  }
  assert.deepEqual(["1GiB", "1.5 kB", "7"].map(parseSize), [2 ** 30, 1500, 7]);
});

/** Member 2, whose peers report the statuses in `peers`. */
function fakeMember(kind: "directory" | "s3") {
  const time = new FakeTime();
  const stop = new AbortController();
  const peers: object[] = [];
  const host = {
    clock: time,
    timers: time,
    stopping: stop.signal,
    failure: null,
    log: { info() {} },
    metrics: new MetricsRegistry(),
    flags: { "backup-max-backlog": "1GiB" },
    config: {},
    replica: {
      id: 2n,
      applied: { index: 1, term: 1 },
      revision: 1,
      leaderSilenceMs: 0,
      clockOffsetsMs: [],
      status: () => ({ leaderId: 3n }),
    },
    clusterStatus: async () =>
      peers.map((backup) => ({
        member: { ID: 1n },
        state: "reported",
        status: { isServing: true, sections: { backup } },
      })),
    retainLog() {},
    onApplied() {},
  } as unknown as ExtensionHost<Flags>;
  const settings = {
    location: { kind, url: "archive" },
    s3: DEFAULT_S3_SETTINGS,
    segmentIntervalMs: 10_000,
  } as BackupSettings;
  const backups = new Backups(host, settings, () => assert.fail("no process is expected"));
  return { time, stop, peers, backups };
}

test("a writer that is replaced keeps its chain until a requested backup has finished", async (t) => {
  const { time, stop, peers, backups } = fakeMember("s3");
  const release = t.mock.fn();
  const backUpNow = () => new Promise<void>((resolve) => time.after(15_000, resolve));
  t.mock.method(backups.link, "calls", async () => ({ backUpNow, release }));
  const electing = backups.electContinuously();
  await time.advanceSettled(1);
  assert.equal(backups.isWriter, true);
  const requested = backups.backUpNow();
  peers.push(backups.status());
  await time.advanceSettled(12_000);
  assert.deepEqual([backups.isWriter, release.mock.callCount()], [false, 0]);
  await time.advanceSettled(5000);
  stop.abort();
  await Promise.all([requested, electing]);
  assert.equal(release.mock.callCount(), 1);
});

test("a segment starts every interval, or immediately after an upload that took longer", async (t) => {
  const { time, stop, backups } = fakeMember("directory");
  const originMs = time.monotonicMs();
  const uploadsMs = [3000, 12_000, 1000, 1000];
  const startsMs: number[] = [];
  const sync: ArchiverCalls["sync"] = () => {
    startsMs.push(time.monotonicMs() - originMs);
    return new Promise((resolve) => time.after(uploadsMs.shift()!, resolve));
  };
  t.mock.method(backups.link, "calls", async () => ({ sync }));
  const writing = backups.writeContinuously();
  await time.advanceSettled(35_000);
  stop.abort();
  await writing;
  assert.deepEqual(startsMs, [0, 10_000, 22_000, 32_000]);
});
