import assert from "node:assert/strict";
import { test } from "node:test";
import { finishSteps, SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { MAX_SHARED_NAME_LENGTH, MAX_SHARED_TOKENS } from "./limits.ts";
import { SharedTokens } from "./shared-tokens.ts";
import { SimpleTokens } from "./simple-tokens.ts";

const TTL_MS = 20_000;

/** The tokens of one process. Its monotonic clock starts at 0, and stops while its host is suspended. */
class Process {
  readonly auth = { isEnabled: true, revision: 1 };
  readonly tokens = new SimpleTokens({ ttlMs: TTL_MS });
  readonly shared: SharedTokens;
  readonly monotonicMs: () => number;
  /** The jobs that build or merge a table. */
  readonly jobs: Generator<void, unknown>[] = [];
  originMs: number;

  constructor(time = { ms: 0 }, clusterId = 1n) {
    this.originMs = time.ms;
    this.monotonicMs = () => time.ms - this.originMs;
    const clock = { monotonicMs: this.monotonicMs, wallMs: () => time.ms };
    const digestOf = (token: string) => `#${token}`;
    this.shared = new SharedTokens({ clusterId, auth: this.auth, ttlMs: TTL_MS, clock, digestOf });
    this.tokens.shared = this.shared;
  }

  use(token: string): string | undefined {
    return this.tokens.use(token, this.monotonicMs());
  }

  table(): string {
    return finishSteps(this.shared.buildTable());
  }

  merge(table: string, ageMs = 0): boolean {
    return finishSteps(this.shared.merge(table, this.shared.nowMs() - ageMs));
  }
}

interface Login {
  readonly token: string;
  readonly user: string;
  /** A TTL after the last use on any member. A use after this time does not move it. */
  endMs: number;
  /** The auth revision at which it is no longer valid. */
  revokedAt: number;
}

/** Three members that apply the changes of users at their own pace. */
class Model {
  readonly time = { ms: 0 };
  readonly members = [0, 1, 2].map(() => new Process(this.time));
  readonly logins: Login[] = [];
  /** The user whose tokens each auth revision revokes, or `*` for all. */
  readonly revocations = ["", ""];
  readonly random: SeededRandom;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
  }

  catchUp({ auth, tokens }: Process): void {
    for (const user of this.revocations.slice(auth.revision + 1)) {
      auth.revision++;
      if (user === "*") tokens.dropAll();
      else tokens.dropUser(user);
    }
  }

  logIn(member: Process): void {
    this.catchUp(member);
    const [token, user] = [`t.${this.logins.length}`, this.random.pick(["ann", "bob"])];
    member.tokens.assign(token, user, member.monotonicMs());
    member.shared.handOut(token, user);
    this.logins.push({ token, user, endMs: this.time.ms + TTL_MS, revokedAt: Infinity });
  }

  revoke(): void {
    const user = this.random.pick(["ann", "bob", "unrelated", "unrelated", "*"]);
    const revision = this.revocations.push(user) - 1;
    for (const login of this.logins)
      if (user === "*" || user === login.user)
        login.revokedAt = Math.min(login.revokedAt, revision);
  }

  use(member: Process, isReplayed: boolean): void {
    const login = this.random.pick(this.logins.slice(-6));
    const isRevoked = member.auth.revision >= login.revokedAt;
    if (isReplayed && !isRevoked)
      member.tokens.assign(login.token, login.user, member.monotonicMs());
    const isShared = member.table().includes(`"#${login.token}"`);
    const user = member.use(login.token);
    if (isShared) assert.equal(user, login.user);
    if (isRevoked) assert.equal(user, undefined);
    if (user !== undefined && this.time.ms < login.endMs) login.endMs = this.time.ms + TTL_MS;
  }

  *fetch(member: Process, peer: Process): Generator<void, unknown> {
    const sinceMs = member.shared.nowMs();
    yield;
    const table = yield* peer.shared.buildTable();
    yield;
    return yield* member.shared.merge(table, sinceMs);
  }

  pass(durationMs: number, suspended?: Process): void {
    this.time.ms += durationMs;
    if (suspended !== undefined) suspended.originMs += durationMs;
  }

  restart(member: Process, downMs: number): void {
    const table = member.table();
    this.pass(downMs);
    const next = new Process(this.time);
    // After a crash, the store can be older than what the member had served.
    next.auth.revision = Math.max(1, member.auth.revision - this.random.below(2));
    next.merge(table, downMs);
    this.members[this.members.indexOf(member)] = next;
  }

  step(): void {
    const { random, members } = this;
    const member = random.pick(members);
    const roll = random.below(100);
    if (roll < 6 || this.logins.length === 0) this.logIn(member);
    else if (roll < 25) this.use(member, roll < 10);
    else if (roll < 28) this.revoke();
    else if (roll < 38) this.catchUp(member);
    else if (roll < 46) member.jobs.push(this.fetch(member, random.pick(members)));
    else if (roll < 54) this.pass(1000 * random.below(6));
    else if (roll < 55) this.pass(1000 * random.below(30), member);
    else if (roll < 57) this.restart(member, 1000 * random.below(10));
    else if (member.jobs[0]?.next().done) member.jobs.shift();
  }

  check(member: Process): void {
    const rows = member
      .table()
      .split("\n")
      .slice(1)
      .flatMap((line) => JSON.parse(line));
    for (const [digest, user, remainingMs] of rows) {
      const login = this.logins[Number(digest.slice("#t.".length))]!;
      assert.equal(user, login.user);
      assert.ok(member.auth.revision < login.revokedAt, `${digest} was revoked`);
      assert.ok(this.time.ms + remainingMs <= login.endMs, `${digest} was prolonged`);
    }
  }
}

for (const seed of testSeeds("1-8")) {
  test(`sharing never revives or prolongs a token (seed ${seed})`, () => {
    const model = new Model(seed);
    for (let step = 0; step < 2000; step++) {
      model.step();
      for (const member of model.members) model.check(member);
    }
  });
}

test("a token stays valid everywhere while one member uses it, and then expires everywhere", () => {
  const time = { ms: 0 };
  const [a, b] = [new Process(time), new Process(time)];
  a.shared.handOut("t.1", "ann");
  for (; time.ms < 5 * TTL_MS; time.ms += TTL_MS / 2) {
    assert.equal(a.use("t.1"), "ann");
    b.merge(a.table());
  }
  assert.equal(b.use("#t.1"), undefined, "a digest is not a token");
  assert.equal(b.use("t.1"), "ann");
  a.merge(b.table());
  time.ms += TTL_MS;
  assert.deepEqual([a.use("t.1"), b.use("t.1")], [undefined, undefined]);
});

test("a table is rejected if it is malformed or from another cluster, or if auth is disabled", () => {
  const [a, b] = [new Process(), new Process()];
  a.shared.handOut("t.1", "ann");
  const table = a.table();
  assert.equal(new Process({ ms: 0 }, 2n).merge(table), false);
  for (const bad of [
    "",
    table.slice(0, -1),
    table.replace('"ann"', "1"),
    table.replace("20000", "1e999"),
  ])
    assert.equal(b.merge(bad), false, bad);
  b.auth.isEnabled = false;
  assert.deepEqual([b.merge(table), b.shared.size], [false, 0]);
});

test("building and merging yield, and stop if the auth revision changes", () => {
  const [a, b] = [new Process(), new Process()];
  for (let i = 0; i < 1000; i++) a.shared.handOut(`t.${i}`, "ann");
  const [building, merging] = [a.shared.buildTable(), b.shared.merge(a.table(), 0)];
  assert.deepEqual([building.next().done, merging.next().done], [false, false]);
  for (const { auth, tokens } of [a, b]) {
    auth.revision++;
    tokens.dropUser("ann");
  }
  assert.deepEqual([finishSteps(building), finishSteps(merging), b.shared.size], ["", false, 0]);
});

test("a flood of logins is bounded, and does not evict a token that is in use", () => {
  const time = { ms: 0 };
  const [a, b] = [new Process(time), new Process(time)];
  a.shared.handOut("long.1", "n".repeat(MAX_SHARED_NAME_LENGTH + 1));
  assert.equal(a.shared.size, 0);
  a.shared.handOut("busy.1", "ann");
  for (let i = 1; i < 2 * MAX_SHARED_TOKENS; i++, time.ms += 0.25) {
    a.shared.handOut(`t.${i}`, "bob");
    a.use("busy.1");
  }
  b.merge(a.table());
  assert.deepEqual([a.shared.size, b.shared.size], [MAX_SHARED_TOKENS, MAX_SHARED_TOKENS]);
  assert.equal(b.use("busy.1"), "ann");
});

test("a table from a member with a longer TTL grants at most the local TTL", () => {
  const time = { ms: 0 };
  const [a, b] = [new Process(time), new Process(time)];
  a.shared.handOut("t.1", "ann");
  assert.equal(b.merge(a.table().replace(`${TTL_MS}`, `${2 * TTL_MS}`)), true);
  time.ms += TTL_MS;
  assert.equal(b.use("t.1"), undefined);
});

test("a member that missed a logout cannot revive the token, however long it keeps using it", () => {
  const time = { ms: 0 };
  const [revoker, other] = [new Process(time), new Process(time)];
  for (const { tokens, shared } of [revoker, other]) {
    tokens.assign("t.1", "alice", 0);
    shared.handOut("t.1", "alice");
  }
  revoker.tokens.drop("t.1");
  for (let round = 0; round < 5; round++) {
    time.ms += TTL_MS / 2;
    assert.equal(other.use("t.1"), "alice");
    assert.doesNotMatch(revoker.table(), /t\.1/);
    assert.ok(revoker.merge(other.table()));
    assert.equal(revoker.use("t.1"), undefined);
  }
});
