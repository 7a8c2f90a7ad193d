import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { FakeTime, settled, testSeeds } from "@kvorum/base/testing";
import { SimulatedDisk } from "@kvorum/storage/testing";
import { Recorder } from "./recorder.ts";
import { TableFiles } from "./table-files.ts";
import { TimeTable } from "./time-table.ts";

const [SECOND, MINUTE, HOUR, DAY] = [1000, 60_000, 3_600_000, 86_400_000];

/** A cluster that commits revisions, and one member that may lag, stop or crash. */
class Fixture {
  readonly time = new FakeTime();
  readonly disk = new SimulatedDisk();
  readonly fileSystem = this.disk.fileSystem();
  readonly warnings: string[] = [];
  /** The commit of each revision. A revision equals its Raft index. */
  commits = [0, 1].map(() => ({ wallMs: 0, monotonicMs: 0 }));
  isCutOff = false;
  memberId = 2n;
  /** Stretches the sampling interval. */
  minDelayMs = 0;
  logSynced = Promise.resolve(true);
  recorder!: Recorder;
  #applied = 1;
  /** The member has no evidence about the revisions up to this one. */
  #missed = 1;
  #run = 0;

  constructor() {
    this.fileSystem.makeDirectory("/member");
    this.start();
  }

  start(): void {
    const { time, fileSystem, memberId } = this;
    const run = ++this.#run;
    const applied = () => this.#applied;
    this.reconnect();
    this.#missed = this.#applied;
    const log = { warn: (message: string) => void this.warnings.push(message) };
    this.recorder = new Recorder({
      files: new TableFiles({ fileSystem, directory: "/member", clusterId: 1n, memberId, log }),
      clock: time,
      timers: {
        soon: (callback) => time.soon(callback),
        after: (delayMs, callback) =>
          time.after(Math.max(delayMs, this.minDelayMs), () => run === this.#run && callback()),
      },
      reportFailure: (_source, error) => assert.ifError(error),
      replica: {
        get revision() {
          return applied();
        },
        get applied() {
          return { index: applied(), term: 1 };
        },
        logSynced: () => this.logSynced,
        committedAfterMs: (index) =>
          index < this.#missed ? -Infinity : (this.commits[index + 1]?.monotonicMs ?? -Infinity),
      },
    });
  }

  crash(): void {
    this.#run++;
  }

  reconnect(): void {
    if (this.#applied !== this.commits.length - 1) this.#missed = this.commits.length - 1;
    this.#applied = this.commits.length - 1;
    this.isCutOff = false;
  }

  write(): number {
    this.commits.push({ wallMs: this.time.wallMs(), monotonicMs: this.time.monotonicMs() });
    if (!this.isCutOff) this.#applied++;
    return this.commits.length - 1;
  }

  async pass(durationMs: number): Promise<void> {
    this.time.advance(durationMs);
    await settled();
  }

  async restart(): Promise<void> {
    await this.recorder.stop();
    this.start();
  }

  /** Asserts that the interval contains the commit, and returns its width. */
  widthOf(revision: number): number {
    const { earliestMs, latestMs } = this.recorder.timeOf(revision)!;
    const { wallMs } = this.commits[revision]!;
    assert.ok(
      earliestMs <= wallMs && wallMs <= latestMs,
      `revision ${revision}: ${wallMs} is not from ${earliestMs} to ${latestMs}`,
    );
    return latestMs - earliestMs;
  }

  get writesCount(): number {
    return this.disk.counts.get("write") ?? 0;
  }
}

for (const seed of testSeeds("1")) {
  test(`over days of restarts, power failures and partitions, every interval is true (seed ${seed})`, async () => {
    const random = new SeededRandom(seed);
    const fixture = new Fixture();
    const work = async () => {
      for (let count = random.below(20); count > 0; count--) {
        const revision = fixture.write();
        if (!fixture.isCutOff) fixture.widthOf(revision);
        await fixture.pass(random.below(random.below(10) === 0 ? HOUR : 3 * SECOND));
      }
    };
    while (fixture.time.monotonicMs() < 4 * DAY) {
      await work();
      const fault = random.below(4);
      if (fault === 0) await fixture.recorder.stop();
      if (fault === 1 || fault === 2) fixture.crash();
      if (fault === 2) fixture.disk.powerLossAtRandom(random, { kept: 99, of: 100 });
      fixture.fileSystem.makeDirectory("/member");
      fixture.isCutOff = true;
      await work();
      if (fault === 3) fixture.reconnect();
      else fixture.start();
    }
    for (let revision = 2; revision < fixture.commits.length; revision++) {
      fixture.widthOf(revision);
      const { oldest, newest } = fixture.recorder.revisionsAt(fixture.commits[revision]!.wallMs);
      assert.ok(revision <= newest, `revision ${revision} is after ${newest}`);
      assert.ok(fixture.commits[oldest ?? 1]!.wallMs <= fixture.commits[revision]!.wallMs);
    }
  });
}

test("a write is dated to a second, also after a restart, and missed writes lie between known times", async () => {
  const fixture = new Fixture();
  await fixture.pass(HOUR + 300);
  const seen = fixture.write();
  await fixture.pass(MINUTE);
  fixture.crash();
  const replayed = fixture.write();
  await fixture.pass(MINUTE);
  fixture.start();
  assert.ok(fixture.widthOf(seen) <= SECOND);
  assert.ok(fixture.widthOf(replayed) <= 2 * MINUTE + SECOND);
  assert.equal(fixture.recorder.timeOf(1), null);
  assert.equal(fixture.recorder.timeOf(replayed + 1), null);
});

test("an idle member writes nothing, and a busy one saves once a minute and at shutdown, without a sync", async () => {
  const fixture = new Fixture();
  await fixture.pass(HOUR);
  await fixture.restart();
  assert.deepEqual(fixture.fileSystem.list("/member"), []);
  for (let second = 0; second < 150; second++) {
    fixture.write();
    await fixture.pass(SECOND);
  }
  assert.equal(fixture.writesCount, 3);
  const last = fixture.write();
  await fixture.restart();
  await fixture.pass(HOUR);
  await fixture.restart();
  assert.deepEqual([fixture.writesCount, fixture.disk.counts.get("sync") ?? 0], [4, 0]);
  assert.ok(fixture.widthOf(last) <= SECOND);
});

test("a clock jump widens only the interval that spans it", async () => {
  for (const jumpMs of [-DAY, DAY]) {
    const fixture = new Fixture();
    await fixture.pass(MINUTE + 100);
    const spanning = [fixture.write()];
    fixture.time.wallStartMs += jumpMs;
    await fixture.pass(100);
    spanning.push(fixture.write());
    await fixture.pass(3 * SECOND);
    const later = fixture.write();
    await fixture.pass(SECOND);
    for (const revision of spanning) fixture.widthOf(revision);
    assert.ok(fixture.widthOf(later) <= SECOND);
  }
});

test("intervals stay true through many jumps during a partition, and a jump back while stopped", async () => {
  const fixture = new Fixture();
  fixture.write();
  await fixture.pass(MINUTE);
  fixture.isCutOff = true;
  for (let i = 0; i < 100; i++) {
    fixture.time.wallStartMs += i < 5 ? -DAY : HOUR;
    fixture.write();
    await fixture.pass(2 * SECOND);
  }
  fixture.reconnect();
  await fixture.recorder.stop();
  fixture.time.wallStartMs -= 30 * DAY;
  fixture.write();
  await fixture.pass(MINUTE);
  fixture.start();
  for (let revision = 2; revision < fixture.commits.length; revision++) fixture.widthOf(revision);
});

test("a torn file falls back to the older one, and a foreign or empty file is ignored", async () => {
  const fixture = new Fixture();
  const first = fixture.write();
  await fixture.pass(2 * MINUTE);
  const second = fixture.write();
  await fixture.pass(MINUTE);
  fixture.crash();
  fixture.fileSystem.open("/member/kvorum.times.1", "write").write(70, Uint8Array.of(1, 2, 3));
  fixture.start();
  assert.ok(fixture.widthOf(first) < 2 * SECOND);
  assert.ok(fixture.widthOf(second) >= 3 * MINUTE && fixture.widthOf(second) < HOUR);
  await fixture.recorder.stop();
  fixture.fileSystem.open("/member/kvorum.times.1", "write").truncate(0);
  fixture.memberId++;
  fixture.start();
  assert.equal(fixture.widthOf(first), Infinity);
  assert.equal(fixture.warnings.length, 3);
});

test("the times of another history are removed, even if the IDs are the same", async () => {
  const fixture = new Fixture();
  for (let i = 0; i < 4; i++) {
    fixture.write();
    await fixture.pass(2 * MINUTE);
  }
  fixture.crash();
  fixture.commits.length = 3;
  fixture.start();
  for (let i = 0; i < 5; i++) fixture.write();
  fixture.crash();
  fixture.start();
  for (let revision = 2; revision < fixture.commits.length; revision++) fixture.widthOf(revision);
});

test("a full disk is logged once, and the table is saved when space returns", async () => {
  const fixture = new Fixture();
  fixture.disk.capacityBytes = 0;
  const revision = fixture.write();
  for (let i = 0; i < 5; i++) await fixture.pass(MINUTE);
  assert.deepEqual(fixture.warnings, ["failed to save the revision times"]);
  fixture.disk.capacityBytes = Infinity;
  await fixture.pass(2 * MINUTE);
  fixture.crash();
  fixture.start();
  assert.ok(fixture.widthOf(revision) < 2 * SECOND);
});

test("after a busy year the table is small, exact for three hours, and dates the oldest writes", () => {
  const table = new TimeTable();
  const times = [0, 0];
  for (let nowMs = 0; nowMs < 365 * DAY; nowMs += nowMs < 364.5 * DAY ? 5 * MINUTE : SECOND)
    table.append(times.push(nowMs) - 1, { earliestMs: nowMs - 500, latestMs: nowMs + 500 });
  assert.ok(2 * table.cells.buffer.byteLength < 2 ** 20);
  for (let revision = 2; revision < times.length; revision += 7) {
    const { earliestMs, latestMs } = table.timeOf(revision)!;
    const ageMs = 365 * DAY - times[revision]!;
    assert.ok(earliestMs < times[revision]! && times[revision]! < latestMs);
    assert.ok(latestMs - earliestMs <= (ageMs < 3 * HOUR ? SECOND : ageMs / 365), `${ageMs} ms`);
  }
});

test("the table is saved only after the WAL has synced its revisions", async () => {
  const fixture = new Fixture();
  await settled();
  let finishSync = (_isSynced: boolean) => {};
  fixture.logSynced = new Promise((resolve) => (finishSync = resolve));
  fixture.write();
  const files = () => fixture.fileSystem.list("/member").length;
  const before = files();
  const stopped = fixture.recorder.stop();
  await settled();
  assert.equal(files(), before);
  finishSync(true);
  await stopped;
  assert.equal(files(), before + 1);
});

test("in 60 days with restarts, the files stop growing and still date the first writes", async () => {
  const fixture = new Fixture();
  fixture.minDelayMs = 2 * MINUTE;
  const { fileSystem, time } = fixture;
  for (let day = 1; day <= 60; day++) {
    for (let ms = 0; ms < DAY; ms += fixture.minDelayMs) {
      fixture.write();
      time.advance(fixture.minDelayMs);
    }
    await (day % 7 === 0 ? fixture.restart() : settled());
    if (day < 35) continue;
    const sizes = fileSystem
      .list("/member")
      .map((name) => fileSystem.status(`/member/${name}`)!.sizeBytes);
    assert.equal(sizes.length, 2);
    assert.ok(
      sizes.every((bytes) => bytes > 450_000 && bytes < 481_000),
      `day ${day}: ${sizes}`,
    );
  }
  assert.ok(fixture.widthOf(10) < HOUR);
  assert.deepEqual(fixture.warnings, []);
});
