import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32c, utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { PeerRequestError } from "@kvorum/peer";
import { RequestError } from "@kvorum/proto";
import { FakePeerRequests, recordLog } from "../testing/fakes.ts";
import { COMPARISON_INTERVAL_MS, HistoryMonitor, STARTUP_WAIT_MS } from "./history-monitor.ts";

/** A member whose history has one letter for each write. */
class Replica {
  compactRevision = -1;
  isLarge = false;
  backend = { sizeInUseBytes: 0 };
  /** Committed writes that are applied at the next linearizable read. */
  unapplied = "";
  state: "up" | "down" | "frozen" = "up";
  isGo = false;
  isLearner = false;
  canCatchUp = true;
  hasDigests = true;
  /** The revision at which the member was started. It has no earlier digests. */
  loadedRevision = 1;
  catchUpMs = 0;
  hashMs = 0;
  /** Makes the hash differ, like a defect of Go etcd. */
  salt = "";
  onHash = (): void => {};
  history: string;

  constructor(history: string, fields: Partial<Replica> = {}) {
    this.history = history;
    Object.assign(this, fields);
  }

  get revision(): number {
    return this.history.length + 1;
  }

  async catchUp(): Promise<boolean> {
    if (!this.canCatchUp) throw new PeerRequestError("status 404", 404);
    this.history += this.unapplied;
    this.unapplied = "";
    return false;
  }

  digest(revision: number): number {
    if (revision > this.revision) throw new RequestError("FutureRev");
    if (revision < this.loadedRevision) throw new RequestError("Compacted");
    return crc32c(utf8ToBytes(this.history.slice(0, revision - 1)));
  }

  async hash(requested: number) {
    this.onHash();
    const { revision, compactRevision } = this;
    const hashRevision = requested || revision;
    if (hashRevision > revision) throw new RequestError("FutureRev");
    if (hashRevision < compactRevision) throw new RequestError("Compacted");
    const text = `${this.salt}${compactRevision}${this.history.slice(0, hashRevision - 1)}`;
    return { hash: crc32c(utf8ToBytes(text)), revision, compactRevision, hashRevision };
  }
}

type Spec = string | Replica;

function setUp(
  specs: Spec[],
  {
    corruptCheckMs = 0,
    isMarked = false,
    isLeader = false,
    hasDigests = true,
    hashesAtStartup = false,
  } = {},
) {
  const replicas = specs.map((spec) => (typeof spec === "string" ? new Replica(spec) : spec));
  const local = replicas[0]!;
  const requests = new FakePeerRequests();
  for (const [id, replica] of replicas.entries()) {
    const respond = <Result>(call: () => Promise<Result>): Promise<Result> => {
      if (replica.state === "down") return Promise.reject(new PeerRequestError("refused"));
      return replica.state === "frozen" ? new Promise(() => {}) : call();
    };
    const slowly = async <Result>(delayMs: number, call: () => Promise<Result>) => {
      if (delayMs > 0) await new Promise<void>((resolve) => time.after(delayMs, resolve));
      return await respond(call);
    };
    const notFound = new PeerRequestError("status 404", 404);
    requests.responses.set(`http://${id}`, {
      isDowngradeEnabled: () => slowly(replica.catchUpMs, () => replica.catchUp()),
      hashKv: (revision) => slowly(replica.hashMs, () => replica.hash(revision)),
      digest: (requested) =>
        respond(async () => {
          if (!hasDigests || !replica.hasDigests || replica.isGo) throw notFound;
          replica.onHash();
          const { revision } = replica;
          const hashRevision = requested || revision;
          return { hash: replica.digest(hashRevision), hashRevision, revision, compactRevision: 0 };
        }),
      status: () =>
        respond(async () => {
          if (replica.isGo) throw notFound;
          return { revision: replica.revision };
        }),
    });
  }
  const time = new FakeTime();
  const mark = {
    exists: isMarked,
    write: () => void (mark.exists = true),
    remove: () => void (mark.exists = false),
  };
  const alarms: bigint[] = [];
  let state = "waiting";
  const monitor: HistoryMonitor = new HistoryMonitor({
    id: 0n,
    clock: time,
    timers: time,
    logger: recordLog().log,
    store: local,
    requests,
    requestTimeoutMs: 7000,
    startupWaitMs: STARTUP_WAIT_MS,
    hashesAtStartup,
    corruptCheckMs,
    mark,
    members: () =>
      replicas.map(({ isLearner }, id) => ({
        id: BigInt(id),
        isLearner,
        peerUrls: [`http://${id}`],
      })),
    isLeader: () => isLeader,
    isGo: (id) => replicas[Number(id)]!.isGo,
    hash: (revision) => local.hash(revision),
    catchUp: async () => void (await local.catchUp()),
    raiseAlarm: (id) => void alarms.push(id),
    failed: (error) => {
      state = `${state === "serving" ? "served, " : ""}${(error as Error).name}`;
      monitor.stop();
    },
  });
  const after = async (durationMs: number): Promise<string> => {
    await time.advanceSettled(durationMs);
    return alarms.length === 0 ? state : `${state}, CORRUPT ${[...new Set(alarms)].join()}`;
  };
  const start = (): Promise<string> => {
    monitor.start(() => (state = "serving"));
    return after(0);
  };
  return { monitor, replicas, requests, mark, start, after };
}

const down = (history = "") => new Replica(history, { state: "down" });
const go = (history: string, fields = {}) => new Replica(history, { isGo: true, ...fields });
const learner = (history: string) => new Replica(history, { isLearner: true });
const compacted = (history: string, compactRevision: number) =>
  new Replica(history, { compactRevision });
const lagging = (history: string, unapplied: string, fields = {}) =>
  new Replica(history, { unapplied, ...fields });
const EXITS = "DivergedHistory";

// biome-ignore format: one line per case
const CASES: [string, string, () => Spec[]][] = [
  ["equal members", "serving", () => ["ab", "ab", "ab"]],
  ["a sole member", "serving", () => ["ab"]],
  ["peers that lag", "serving", () => ["abc", lagging("a", "bc"), lagging("", "abc")]],
  ["a local lag", "serving", () => [lagging("a", "bc"), "abc", "abc"]],
  ["a compaction that is not applied locally yet", "serving", () => [Object.assign(lagging("a", "bcd"), { async catchUp(this: Replica) { this.history = "abcd"; this.compactRevision = 4; return false; } }), compacted("abcd", 4), compacted("abcd", 4)]],
  ["lagging peers that cannot catch up on request", "serving", () => ["abc", go("a", { canCatchUp: false }), go("a", { canCatchUp: false })]],
  ["peers that are down", "serving", () => ["ab", down(), down()]],
  ["peers with another compact revision", "serving", () => [compacted("abc", 2), compacted("abc", 3), compacted("abc", 3)]],
  ["members that are compacted at their revision", "serving", () => [compacted("ab", 3), compacted("ab", 3), compacted("ab", 3)]],
  ["Go peers with another hash", "serving", () => ["ab", go("ab", { salt: "x" }), go("ab", { salt: "x" })]],
  ["one peer that differs", "serving", () => ["ab", "xy", "ab"]],
  ["learners that differ", "serving", () => ["ab", learner("xy"), learner("xy")]],
  ["a restore of only this member", EXITS, () => ["ab", "", ""]],
  ["a restore of only the peers", EXITS, () => ["", "ab", "ab"]],
  ["a restore of only the peers, with a raised revision", EXITS, () => ["", compacted("abc", 4), compacted("abc", 4)]],
  ["other keys at the same revision", EXITS, () => ["ab", "ax", "ax"]],
  ["other keys at the compact revision", EXITS, () => [compacted("ab", 3), compacted("ax", 3), compacted("ax", 3)]],
  ["Go peers at another revision", EXITS, () => ["ab", go(""), go("")]],
  ["a quorum of five that is behind a fourth peer", EXITS, () => ["ab", "x", "x", "x", "xyzw"]],
  ["a learner that differs", EXITS, () => [learner("ab"), "xy"]],
  ["three histories", "serving, CORRUPT 0", () => ["ab", "xy", "z"]],
  ["three histories of which one is empty", "serving, CORRUPT 0", () => ["ab", "", "xy"]],
  ["two voters that differ", "serving, CORRUPT 0", () => ["ab", "xy"]],
  ["two against two", "serving, CORRUPT 0", () => ["ab", "ab", "xy", "xy"]],
  ["a learner of voters that differ", "waiting", () => [learner("ab"), "xy", "z"]],
  ["one peer that differs and one that is down", "waiting", () => ["ab", "xy", down()]],
];

for (const [title, expected, specs] of CASES) {
  test(`${title}: ${expected}`, async () => {
    for (const hasDigests of [true, false]) {
      const { start, after, mark } = setUp(specs(), { hasDigests });
      assert.equal(await start(), expected, `digests: ${hasDigests}`);
      assert.equal(await after(60_000), expected);
      assert.equal(mark.exists, expected === EXITS);
    }
  });
}

const hashesOf = ({ requested }: FakePeerRequests) =>
  requested.filter((line) => line.startsWith("hashKv"));
const slow = (history: string, fields = {}) => new Replica(history, { hashMs: 30_000, ...fields });

test("only digests can compare peers with different compact revisions", async () => {
  const specs = () => ["abcdef", compacted("xyz", 2), compacted("xyz", 3)];
  assert.equal(await setUp(specs()).start(), EXITS);
  assert.equal(await setUp(specs(), { hasDigests: false }).start(), "waiting");
});

test("digests decide a startup without a hash", async () => {
  const restarted = (history: string) => slow(history, { loadedRevision: history.length + 1 });
  for (const [specs, expected] of [
    [["ab", slow("ab"), slow("ab")], "serving"],
    [[lagging("a", "bc"), restarted("abc"), restarted("abc")], "serving"],
    [["ab", slow("ax"), slow("ax")], EXITS],
    [["ab", slow("abc"), slow("abc")], EXITS],
    [["ab", restarted("abc"), restarted("abc")], EXITS],
    [[lagging("a", "y"), slow("ax"), slow("ax")], EXITS],
  ] as const) {
    const { start, requests } = setUp([...specs]);
    assert.equal(await start(), expected);
    assert.deepEqual(hashesOf(requests), []);
  }
});

test("a member whose revision differs does not serve while peers without digests hash", async () => {
  for (const history of ["a", "abc"]) {
    const { start, after } = setUp([history, slow("ab"), slow("ab")], { hasDigests: false });
    await start();
    assert.equal(await after(2 * STARTUP_WAIT_MS), "waiting");
    assert.equal(await after(60_000), EXITS);
  }
  const { start, after } = setUp(["ab", slow("ab"), slow("ab")], { hasDigests: false });
  await start();
  assert.equal(await after(STARTUP_WAIT_MS), "serving");
});

test("a member that cannot catch up does not take a higher revision for a difference", async () => {
  const { start, after } = setUp([lagging("a", "b", { canCatchUp: false }), "ab", "ab"]);
  assert.equal(await start(), "serving");
  assert.equal(await after(60_000), "serving");
});

test("a startup waits for a peer that is catching up, unless another peer needs a hash", async () => {
  const late = (unapplied: string) => lagging("a", unapplied, { catchUpMs: 5000 });
  for (const [specs, early, final] of [
    [["ab", late("x"), late("x")], "waiting", "waiting"],
    [["ab", late("b"), down()], "waiting", "serving"],
    [["ab", late("b"), slow("ab", { hasDigests: false })], "serving", "serving"],
    [["ab", late("b"), go("ab", { hashMs: 30_000 })], "serving", "serving"],
  ] as const) {
    const { start, after } = setUp([...specs]);
    await start();
    assert.equal(await after(4900), early);
    assert.equal(await after(100), final);
  }
});

test("the hourly hash finds what the digests miss, however often peers connect", async () => {
  const specs = () => [new Replica("ab", { salt: "x" }), "ab", "ab"];
  const { start, after, monitor, requests } = setUp(specs());
  await start();
  for (let minute = 1; minute < 60; minute++) {
    monitor.peerConnected();
    assert.equal(await after(60_000), "serving");
  }
  assert.deepEqual(hashesOf(requests), []);
  assert.equal(await after(60_000), `served, ${EXITS}`);
  assert.equal(await setUp(specs(), { hashesAtStartup: true }).start(), EXITS);
  await assert.rejects(setUp(specs(), { isMarked: true }).monitor.checkBeforeJoining());
});

test("an inconclusive hash is retried, and equal digests do not outvote it", async () => {
  const salted = (salt: string) => new Replica("ab", { salt });
  const { start, after, replicas, requests } = setUp([salted("x"), salted("y"), down("ab")]);
  await start();
  assert.equal(await after(COMPARISON_INTERVAL_MS), "serving");
  replicas[2]!.state = "up";
  assert.equal(await after(1000), "serving, CORRUPT 0");
  requests.requested.length = 0;
  await after(COMPARISON_INTERVAL_MS - 1000);
  assert.deepEqual(hashesOf(requests), []);
});

test("the sender of a snapshot is compared by its digest, or by its hash if it has restarted", async () => {
  for (const [sender, relation, hashesCount] of [
    [new Replica("abc"), "same", 0],
    [new Replica("axc"), "differs", 0],
    [new Replica("abc", { loadedRevision: 4 }), "same", 1],
    [new Replica("a"), "differs", 2],
  ] as const) {
    const { monitor, requests } = setUp(["ab", sender]);
    assert.equal(await monitor.comparePrefix(1n), relation);
    assert.equal(hashesOf(requests).length, hashesCount);
  }
});

test("a peer that restarts between the two requests is not taken for an empty one", async () => {
  const restarting = () => {
    const replica = new Replica("ab");
    replica.onHash = () => Object.assign(replica, { history: "", unapplied: "ab", onHash() {} });
    return replica;
  };
  for (const hasDigests of [true, false]) {
    const { start, monitor } = setUp(["ab", restarting(), restarting()], { hasDigests });
    assert.equal(await start(), "serving");
    assert.ok(monitor.isConfirmed);
  }
  const afterCatchUp = () => {
    const replica = lagging("a", "b");
    replica.onHash = () => {
      if (replica.history === "ab")
        Object.assign(replica, { history: "", unapplied: "ab", onHash() {} });
    };
    return replica;
  };
  assert.equal(await setUp(["ab", afterCatchUp(), afterCatchUp()]).start(), "serving");
});

test("a startup waits for a frozen peer only if no quorum agrees, and only briefly", async () => {
  const frozen = () => new Replica("ab", { state: "frozen" });
  assert.equal(await setUp(["ab", frozen(), "ab"]).start(), "serving");
  const { start, after } = setUp(["ab", frozen(), frozen()]);
  assert.equal(await start(), "waiting");
  assert.equal(await after(STARTUP_WAIT_MS), "serving");
  const disputed = setUp(["ab", frozen(), "xy"]);
  await disputed.start();
  assert.equal(await disputed.after(STARTUP_WAIT_MS), "waiting");
});

test("the third voter decides a dispute", async () => {
  for (const [third, expected] of [
    ["ab", "serving"],
    ["xy", EXITS],
  ] as const) {
    const { start, after, replicas } = setUp(["ab", "xy", down(third)]);
    await start();
    await after(600_000);
    replicas[2]!.state = "up";
    assert.equal(await after(4000), expected);
  }
});

test("the comparison is repeated hourly, and when a peer connects", async () => {
  for (const isConnecting of [false, true]) {
    const { start, after, replicas, monitor } = setUp(["ab", "ab", "ab"]);
    await start();
    replicas[0]!.history = "xy";
    if (isConnecting) monitor.peerConnected();
    else assert.equal(await after(COMPARISON_INTERVAL_MS - 1000), "serving");
    assert.equal(await after(1000), `served, ${EXITS}`);
  }
});

test("an inconclusive comparison is retried with a backoff", async () => {
  const { start, after, requests } = setUp(["ab", down(), down()]);
  await start();
  await after(1_030_000);
  assert.equal(requests.requested.filter((line) => line === "digest http://1").length, 11);
});

test("a marked member joins Raft only if a quorum has its writes, and serves only if it agrees", async () => {
  const marked = (specs: Spec[]) => setUp(specs, { isMarked: true });
  for (const specs of [
    ["ab", "", ""],
    ["ab", "xy", down()],
    ["ab", down(), down()],
  ]) {
    await assert.rejects(marked(specs).monitor.checkBeforeJoining(), /kvorum recover/);
  }
  await marked(["ab"]).monitor.checkBeforeJoining();
  const { monitor, start, after, replicas, mark } = marked(["ab", "ab", down()]);
  await monitor.checkBeforeJoining();
  replicas[1]!.state = "down";
  await start();
  assert.equal(await after(60_000), "waiting");
  replicas[1]!.state = "up";
  assert.equal(await after(4000), "serving");
  assert.equal(mark.exists, false);
});

test("Go peers do not hash a large store by default", async () => {
  const { start, after, requests } = setUp([new Replica("ab", { isLarge: true }), go(""), go("")]);
  assert.equal(await start(), "serving");
  await after(60_000);
  assert.deepEqual(requests.requested, []);
});

test("with --corrupt-check-time, only the leader checks that often, and raises CORRUPT", async () => {
  for (const isLeader of [true, false]) {
    for (const odd of [new Replica("ab"), go("ab"), learner("ab")]) {
      const { start, after, requests } = setUp(["ab", "ab", odd], {
        corruptCheckMs: 5000,
        isLeader,
      });
      await start();
      odd.history = "xy";
      requests.requested.length = 0;
      assert.equal(await after(5000), isLeader ? "serving, CORRUPT 2" : "serving");
      assert.equal(requests.requested.length > 0, isLeader);
    }
  }
});
