import assert from "node:assert/strict";
import { test } from "node:test";
import {
  bytesToHex,
  bytesToLatin1,
  CorruptionError,
  EMPTY_BYTES,
  SeededRandom,
  utf8ToBytes,
} from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { leasepb, RequestError } from "@kvorum/proto";
import { PermittedRanges } from "../auth/permitted-ranges.ts";
import { MemoryBackend } from "../testing/memory-backend.ts";
import {
  CHECKPOINT_INTERVAL_MS,
  CHECKPOINTS_PER_ENTRY,
  EXPIRED_PER_PICK_UP,
  EXPIRED_RETRY_MS,
  MAX_TTL_SECONDS,
} from "./lease-limits.ts";
import { Lessor } from "./lessor.ts";
import { visitPackedKeys } from "./packed-keys.ts";

const ELECTION_MS = 1000;

/** A lessor on an in-memory backend, with a manually advanced clock. */
class Fixture {
  readonly backend: MemoryBackend;
  readonly lessor: Lessor;
  nowMs = 5_000_000;

  constructor(options: { isPrimary?: boolean; hasCheckpoints?: boolean } = {}) {
    this.backend = new MemoryBackend();
    this.lessor = new Lessor({
      backend: this.backend,
      minTtlSeconds: 2,
      hasCheckpoints: options.hasCheckpoints ?? false,
    });
    if (options.isPrimary ?? true) this.promote();
  }

  promote(): void {
    this.lessor.promote({ nowMs: this.nowMs, extendMs: ELECTION_MS });
  }

  grant(id: bigint, ttlSeconds: number): number {
    return this.lessor.grant({ id, ttlSeconds, nowMs: this.nowMs });
  }

  takeExpired(): bigint[] {
    return this.lessor.takeExpired(this.nowMs);
  }

  remaining(id: bigint): number | undefined {
    return this.lessor.timeToLive(id, this.nowMs)?.remainingSeconds;
  }

  restored(): Lessor {
    return new Lessor({ backend: this.backend, minTtlSeconds: 2 });
  }

  records(): [key: string, value: string][] {
    const records: [string, string][] = [];
    this.backend.scan("lease", { start: EMPTY_BYTES, end: null }, (key, value) => {
      records.push([bytesToHex(key), bytesToHex(value)]);
      return true;
    });
    return records;
  }
}

function rejects(code: string): (error: unknown) => boolean {
  return (error) => error instanceof RequestError && error.code === code;
}

test("grant() raises a TTL below the minimum and rejects one above the limit", () => {
  const f = new Fixture();
  assert.equal(f.grant(1n, 0), 2);
  assert.equal(f.grant(2n, -5), 2);
  assert.equal(f.grant(3n, 3), 3);
  assert.equal(f.grant(4n, MAX_TTL_SECONDS), MAX_TTL_SECONDS);
  assert.throws(() => f.grant(5n, MAX_TTL_SECONDS + 1), rejects("LeaseTTLTooLarge"));
  assert.equal(f.lessor.exists(5n), false);
});

test("grant() rejects ID 0 and duplicate IDs, and accepts negative IDs", () => {
  const f = new Fixture();
  f.grant(-7n, 10);
  assert.equal(f.lessor.exists(-7n), true);
  assert.throws(() => f.grant(-7n, 10), rejects("LeaseExist"));
  assert.throws(() => f.grant(0n, 10), rejects("LeaseNotFound"));
  assert.throws(() => f.grant(0n, MAX_TTL_SECONDS + 1), rejects("LeaseNotFound"));
  assert.throws(() => f.grant(-7n, MAX_TTL_SECONDS + 1), rejects("LeaseTTLTooLarge"));
});

test("a lease is stored as a leasepb.Lease keyed by its ID, and remove() deletes the record", () => {
  const f = new Fixture();
  f.grant(0x694da1f843e8a30bn, 60);
  f.grant(-1n, 1);
  const record = bytesToHex(leasepb.encodeLease({ ID: 0x694da1f843e8a30bn, TTL: 60 }));
  assert.deepEqual(f.records(), [
    ["694da1f843e8a30b", record],
    ["ffffffffffffffff", "08ffffffffffffffffff011002"],
  ]);
  f.lessor.remove(-1n);
  assert.deepEqual(f.records(), [["694da1f843e8a30b", record]]);
});

test("keysOf() returns attached keys in byte order and omits detached keys", () => {
  const f = new Fixture();
  f.grant(1n, 10);
  f.grant(2n, 10);
  assert.deepEqual(f.lessor.keysOf(1n), []);
  for (const key of ["b", "\xff", "a\0", "a", "B"]) f.lessor.attach(1n, key);
  f.lessor.attach(1n, "a");
  f.lessor.attach(2n, "only");
  f.lessor.attach(2n, "only");
  assert.deepEqual(f.lessor.keysOf(1n), ["B", "a", "a\0", "b", "\xff"]);
  assert.deepEqual(f.lessor.keysOf(2n), ["only"]);
  f.lessor.detach(1n, "b");
  f.lessor.detach(1n, "unknown");
  f.lessor.detach(2n, "unknown");
  assert.deepEqual(f.lessor.keysOf(1n), ["B", "a", "a\0", "\xff"]);
  f.lessor.detach(2n, "only");
  f.lessor.detach(2n, "only");
  f.lessor.detach(3n, "only");
  assert.deepEqual(f.lessor.keysOf(2n), []);
  for (const key of ["B", "a", "a\0", "\xff"]) f.lessor.detach(1n, key);
  assert.deepEqual(f.lessor.keysOf(1n), []);
  assert.throws(() => f.lessor.keysOf(3n), rejects("LeaseNotFound"));
  assert.throws(() => f.lessor.attach(3n, "k"), /not found/);
});

test("packedKeysOf() returns the keys as of its first step, despite changes between steps", () => {
  const seed = 7;
  const random = new SeededRandom(seed);
  const f = new Fixture();
  f.grant(1n, 10);
  const change = (): void => {
    const key = `k${random.below(60)}`;
    if (random.below(2) === 0) f.lessor.attach(1n, key);
    else f.lessor.detach(1n, key);
  };
  for (let i = 0; i < 300; i++) {
    for (let k = random.below(100); k > 0; k--) change();
    const expected = f.lessor.keysOf(1n);
    const steps = f.lessor.packedKeysOf(1n, 1 + random.below(5));
    let step = steps.next();
    const turnover = random.below(4);
    for (; step.done !== true; step = steps.next()) {
      for (let k = 0; k < turnover; k++) change();
      // Occasionally detach all keys together; later steps attach new ones.
      if (random.below(50) === 0) for (const key of f.lessor.keysOf(1n)) f.lessor.detach(1n, key);
    }
    const keys: string[] = [];
    for (const _ of visitPackedKeys(step.value!, 7, (key) => keys.push(bytesToLatin1(key))));
    assert.deepEqual(keys.sort(), expected, `seed ${seed}, listing ${i}`);
  }
  assert.equal(f.lessor.packedKeysOf(2n, 1).next().value, null);
});

test("areKeysIn() matches checking each key individually", () => {
  const seed = 3;
  const random = new SeededRandom(seed);
  const f = new Fixture();
  f.grant(1n, 10);
  const key = (): string => `k${10 + random.below(80)}`;
  const users = [
    [{ begin: "k", end: "l" }],
    [{ begin: "k2", end: "k7" }],
    [
      { begin: "k1", end: "k4" },
      { begin: "k5", end: "k9" },
    ],
  ].map((spans) => new PermittedRanges(spans));
  const responses = [0, 0];
  for (let i = 0; i < 3000; i++) {
    // In some phases the lease has few keys, or only keys from one end of the range.
    if (random.below(3) === 0) f.lessor.attach(1n, key());
    else f.lessor.detach(1n, i % 1000 < 500 ? key() : (f.lessor.keysOf(1n).at(-1) ?? ""));
    for (const ranges of users) {
      const expected = f.lessor.keysOf(1n).every((each) => ranges.containsKey(each));
      assert.equal(f.lessor.areKeysIn(1n, ranges), expected, `seed ${seed}, step ${i}`);
      responses[Number(expected)]!++;
    }
  }
  assert.ok(Math.min(...responses) > 500, `no and yes: ${responses}`);
  assert.equal(f.lessor.areKeysIn(2n, users[0]!), true, "there is no such lease");
});

test("a lease that reuses a removed lease's row does not inherit its keys", () => {
  const f = new Fixture();
  f.grant(1n, 10);
  f.lessor.attach(1n, "k");
  f.lessor.remove(1n);
  f.grant(2n, 20);
  assert.deepEqual(f.lessor.keysOf(2n), []);
  assert.equal(f.lessor.exists(1n), false);
});

test("a lease expires exactly when its TTL has elapsed", () => {
  const f = new Fixture();
  f.grant(1n, 10);
  f.nowMs += 9999.9;
  assert.deepEqual(f.takeExpired(), []);
  assert.equal(f.remaining(1n), 0);
  f.nowMs += 0.1;
  assert.equal(f.lessor.nextExpiryMs, f.nowMs);
  assert.deepEqual(f.takeExpired(), [1n]);
  assert.equal(f.remaining(1n), 0);
  f.lessor.remove(1n);
  assert.equal(f.lessor.nextExpiryMs, Number.POSITIVE_INFINITY);
});

test("isExpired() is false for a new lease that reuses the ID of an expired lease", () => {
  const f = new Fixture();
  f.grant(1n, 2);
  assert.equal(f.lessor.isExpired(1n, f.nowMs + 1999), false);
  f.nowMs += 2000;
  assert.equal(f.lessor.isExpired(1n, f.nowMs), true);
  f.lessor.remove(1n);
  assert.equal(f.lessor.isExpired(1n, f.nowMs), false);
  f.grant(1n, 2);
  assert.equal(f.lessor.isExpired(1n, f.nowMs), false);
  f.nowMs += 2000;
  f.lessor.demote();
  assert.equal(f.lessor.isExpired(1n, f.nowMs), false);
});

test("takeExpired() returns an unrevoked lease again after the request timeout", () => {
  const f = new Fixture();
  f.grant(1n, 2);
  f.nowMs += 2000;
  assert.deepEqual(f.takeExpired(), [1n]);
  f.nowMs += EXPIRED_RETRY_MS - 1;
  assert.deepEqual(f.takeExpired(), []);
  f.nowMs += 1;
  assert.deepEqual(f.takeExpired(), [1n]);
  assert.equal(f.lessor.counters.expiredTotal, 1);
});

test("takeExpired() returns a bounded number of leases per call", () => {
  const f = new Fixture();
  const count = EXPIRED_PER_PICK_UP * 2 + 1;
  for (let i = 1; i <= count; i++) f.grant(BigInt(i), 2);
  f.nowMs += 2000;
  const seen = new Set<bigint>();
  for (const expected of [EXPIRED_PER_PICK_UP, EXPIRED_PER_PICK_UP, 1, 0]) {
    const expired = f.takeExpired();
    assert.equal(expired.length, expected);
    for (const id of expired) seen.add(id);
  }
  assert.equal(seen.size, count);
});

test("renew() restarts the full TTL on the primary", () => {
  const f = new Fixture();
  f.grant(1n, 10);
  f.nowMs += 8000;
  assert.equal(f.remaining(1n), 2);
  assert.equal(f.lessor.renew(1n, f.nowMs), 10);
  assert.equal(f.remaining(1n), 10);
  f.nowMs += 9999;
  assert.deepEqual(f.takeExpired(), []);
  f.nowMs += 1;
  assert.deepEqual(f.takeExpired(), [1n]);
  assert.equal(f.lessor.counters.renewedTotal, 1);
});

test("renew() keeps the extension of a promotion, but a new lease does not get it", () => {
  const f = new Fixture();
  f.grant(1n, 10);
  f.lessor.promote({ nowMs: f.nowMs, extendMs: 5000 });
  f.grant(2n, 10);
  f.nowMs += 1000;
  for (const id of [1n, 2n]) f.lessor.renew(id, f.nowMs);
  assert.deepEqual([f.remaining(1n), f.remaining(2n)], [14, 10]);
  f.nowMs += 6000;
  f.lessor.renew(1n, f.nowMs);
  assert.equal(f.remaining(1n), 10);
});

test("renew() distinguishes unknown leases, expired leases and non-primary members", () => {
  const f = new Fixture();
  f.grant(1n, 10);
  assert.equal(f.lessor.renew(2n, f.nowMs), "unknown");
  f.nowMs += 10_000;
  assert.equal(f.lessor.renew(1n, f.nowMs), "expired");
  f.lessor.demote();
  assert.equal(f.lessor.renew(1n, f.nowMs), "not primary");
});

test("whenSettled() fires when the revoke is applied or the member loses leadership", () => {
  const f = new Fixture();
  const calls: string[] = [];
  f.grant(1n, 10);
  f.grant(2n, 10);
  f.lessor.whenSettled(1n, () => calls.push("a"));
  f.lessor.whenSettled(1n, () => calls.push("b"));
  f.lessor.whenSettled(2n, () => calls.push("c"));
  f.lessor.whenSettled(3n, () => calls.push("unknown"));
  assert.deepEqual(calls, ["unknown"]);
  f.lessor.remove(1n);
  assert.deepEqual(calls, ["unknown", "a", "b"]);
  f.lessor.demote();
  assert.deepEqual(calls, ["unknown", "a", "b", "c"]);
  f.lessor.whenSettled(2n, () => calls.push("not primary"));
  assert.equal(calls.at(-1), "not primary");
  f.promote();
  f.lessor.remove(2n);
  assert.equal(calls.length, 5);
});

test("timeToLive() rounds down, and returns null for unknown leases", () => {
  const f = new Fixture();
  f.grant(1n, 10);
  assert.equal(f.lessor.timeToLive(2n, f.nowMs), null);
  assert.deepEqual(f.lessor.timeToLive(1n, f.nowMs), {
    grantedTtlSeconds: 10,
    remainingSeconds: 10,
  });
  f.nowMs += 1;
  assert.equal(f.remaining(1n), 9);
  f.nowMs += 60_000;
  assert.equal(f.remaining(1n), 0);
});

test("list() sorts by expiry on the primary and by ID on other members", () => {
  const f = new Fixture();
  f.grant(3n, 20);
  f.grant(-9n, 15);
  f.grant(2n, 30);
  assert.deepEqual(f.lessor.list(), [-9n, 3n, 2n]);
  f.nowMs += 9000;
  f.lessor.renew(-9n, f.nowMs);
  assert.deepEqual(f.lessor.list(), [3n, -9n, 2n]);
  f.lessor.demote();
  assert.deepEqual(f.lessor.list(), [-9n, 2n, 3n]);
});

test("listInSteps() returns the leases as of its first step, despite changes between steps", () => {
  const seed = 72;
  const random = new SeededRandom(seed);
  for (const isPrimary of [true, false]) {
    const f = new Fixture({ isPrimary });
    const times = new Map<bigint, number>();
    for (let i = 0; i < 6000; i++) {
      const id = (BigInt(random.below(2 ** 32)) << 32n) + BigInt(random.below(2 ** 32)) + 1n;
      if (f.lessor.exists(id)) continue;
      times.set(BigInt.asIntN(64, id), f.grant(id, 10 + random.below(2 ** 31)));
    }
    const expected = [...times.keys()].sort((a, b) => {
      return (isPrimary ? times.get(a)! - times.get(b)! : 0) || (a < b ? -1 : 1);
    });
    const steps = f.lessor.listInSteps();
    let step = steps.next();
    let stepsCount = 1;
    for (; step.done !== true; step = steps.next(), stepsCount++) {
      const changed = expected[random.below(expected.length)]!;
      if (f.lessor.exists(changed)) f.lessor.remove(changed);
      f.grant(BigInt(stepsCount), 5);
      f.lessor.renew(expected[random.below(expected.length)]!, f.nowMs + 1e6);
    }
    assert.ok(stepsCount > 10, `${stepsCount} steps`);
    assert.deepEqual([...step.value], expected, `seed ${seed}, primary: ${isPrimary}`);
  }
});

test("nothing expires on a member that is not primary", () => {
  const f = new Fixture({ isPrimary: false });
  f.grant(1n, 2);
  f.nowMs += 1e9;
  assert.deepEqual(f.takeExpired(), []);
  assert.equal(f.remaining(1n), 2);
  f.promote();
  f.nowMs += 2000;
  f.lessor.demote();
  f.nowMs += 1e9;
  assert.deepEqual(f.takeExpired(), []);
});

test("promote() restarts every lease's TTL and adds an election timeout", () => {
  const f = new Fixture();
  f.grant(1n, 10);
  f.nowMs += 9000;
  f.lessor.demote();
  f.nowMs += 100_000;
  f.promote();
  f.nowMs += 10_000 + ELECTION_MS - 1;
  assert.deepEqual(f.takeExpired(), []);
  f.nowMs += 1;
  assert.deepEqual(f.takeExpired(), [1n]);
});

test("promote() uses the remaining TTL from the last checkpoint", () => {
  const f = new Fixture();
  f.grant(1n, 1000);
  f.grant(2n, 1000);
  f.lessor.checkpoint([{ ID: 1n, remainingTTL: 400 }], { isPersistent: false, nowMs: f.nowMs });
  f.promote();
  assert.equal(f.remaining(1n), 401);
  assert.equal(f.remaining(2n), 1001);
});

test("promote() spreads out simultaneous expiries without moving any earlier", () => {
  const f = new Fixture();
  const count = 3000;
  for (let i = 1; i <= count; i++) f.grant(BigInt(i), 60);
  f.promote();
  const remaining = new Map<number, number>();
  for (let i = 1; i <= count; i++) {
    const left = f.remaining(BigInt(i))!;
    remaining.set(left, (remaining.get(left) ?? 0) + 1);
  }
  assert.deepEqual(
    [...remaining].sort(([a], [b]) => a - b),
    [
      [61, 750],
      [62, 750],
      [63, 750],
      [64, 750],
    ],
  );
});

test("promote() does not spread out fewer than a thousand leases", () => {
  const f = new Fixture();
  for (let i = 1; i <= 999; i++) f.grant(BigInt(i), 60);
  f.promote();
  f.nowMs += 60_000 + ELECTION_MS;
  assert.equal(f.takeExpired().length + f.takeExpired().length, 999);
});

test("checkpoint() ignores unknown leases and writes to the backend only if isPersistent is set", () => {
  const f = new Fixture({ isPrimary: false });
  f.grant(1n, 1000);
  const checkpoints = [
    { ID: 1n, remainingTTL: 300 },
    { ID: 2n, remainingTTL: 300 },
  ];
  f.lessor.checkpoint(checkpoints, { isPersistent: false, nowMs: f.nowMs });
  assert.equal(f.lessor.hasCheckpoint(1n), true);
  assert.equal(f.restored().hasCheckpoint(1n), false);
  f.lessor.checkpoint(checkpoints, { isPersistent: true, nowMs: f.nowMs });
  assert.equal(f.restored().timeToLive(1n, 0)!.remainingSeconds, 300);
  assert.equal(f.lessor.exists(2n), false);
  f.lessor.checkpoint([{ ID: 1n, remainingTTL: 0 }], { isPersistent: true, nowMs: f.nowMs });
  assert.equal(f.lessor.hasCheckpoint(1n), false);
  assert.equal(f.restored().hasCheckpoint(1n), false);
});

test("takeCheckpoints() returns long-lived leases every five minutes, rounding the TTL up", () => {
  const f = new Fixture({ hasCheckpoints: true });
  f.grant(1n, 900);
  f.grant(2n, 300);
  f.grant(3n, 901);
  f.nowMs += CHECKPOINT_INTERVAL_MS - 1;
  // Lease 2 has gone more than half its TTL without a renewal.
  assert.deepEqual(f.lessor.takeCheckpoints(f.nowMs), [{ ID: 2n, remainingTTL: 1 }]);
  f.nowMs += 1.5;
  const due = f.lessor.takeCheckpoints(f.nowMs).sort((a, b) => Number(a.ID - b.ID));
  assert.deepEqual(due, [
    { ID: 1n, remainingTTL: 600 },
    { ID: 3n, remainingTTL: 601 },
  ]);
  assert.deepEqual(f.lessor.takeCheckpoints(f.nowMs), []);
  f.lessor.renew(1n, f.nowMs);
  f.lessor.checkpoint([{ ID: 3n, remainingTTL: 601 }], { isPersistent: true, nowMs: f.nowMs });
  f.nowMs += CHECKPOINT_INTERVAL_MS;
  assert.deepEqual(
    f.lessor
      .takeCheckpoints(f.nowMs)
      .map(({ ID }) => ID)
      .sort(),
    [1n, 3n],
  );
  f.lessor.demote();
  f.nowMs += CHECKPOINT_INTERVAL_MS;
  assert.deepEqual(f.lessor.takeCheckpoints(f.nowMs), []);
});

test("takeCheckpoints() returns at most one log entry's worth of checkpoints per call", () => {
  const f = new Fixture({ hasCheckpoints: true });
  for (let i = 1; i <= CHECKPOINTS_PER_ENTRY + 5; i++) f.grant(BigInt(i), 1000);
  f.nowMs += CHECKPOINT_INTERVAL_MS;
  assert.equal(f.lessor.takeCheckpoints(f.nowMs).length, CHECKPOINTS_PER_ENTRY);
  assert.equal(f.lessor.takeCheckpoints(f.nowMs).length, 5);
  assert.equal(f.lessor.takeCheckpoints(f.nowMs).length, 0);
});

test("without hasCheckpoints, only leases not renewed for half their TTL are checkpointed", () => {
  const f = new Fixture();
  f.grant(1n, 1000);
  f.grant(2n, 1000);
  f.grant(3n, 5);
  f.nowMs += CHECKPOINT_INTERVAL_MS;
  assert.deepEqual(f.lessor.takeCheckpoints(f.nowMs), []);
  f.lessor.renew(2n, f.nowMs);
  f.nowMs += 200_000;
  assert.deepEqual(f.lessor.takeCheckpoints(f.nowMs), [{ ID: 1n, remainingTTL: 500 }]);
});

test("hasCheckpoint() is true for an in-flight checkpoint, so that a renewal clears it", () => {
  const f = new Fixture();
  f.grant(1n, 20);
  assert.equal(f.lessor.hasCheckpoint(1n), false);
  f.nowMs += 10_000;
  f.lessor.takeCheckpoints(f.nowMs);
  assert.equal(f.lessor.hasCheckpoint(1n), true);
  f.lessor.checkpoint([{ ID: 1n, remainingTTL: 0 }], { isPersistent: true, nowMs: f.nowMs });
  assert.equal(f.lessor.hasCheckpoint(1n), false);
});

test("takeLastCheckpoints() returns all leases older than one second", () => {
  const f = new Fixture();
  f.grant(1n, 20);
  f.nowMs += 8000;
  f.grant(2n, 20);
  assert.deepEqual(f.lessor.takeLastCheckpoints(f.nowMs), [{ ID: 1n, remainingTTL: 12 }]);
});

test("takeClearedCheckpoints() returns checkpointed leases until a log entry clears their checkpoints", () => {
  const f = new Fixture();
  const write = (checkpoints: { ID: bigint; remainingTTL: number }[]): void =>
    f.lessor.checkpoint(checkpoints, { isPersistent: true, nowMs: f.nowMs });
  for (let i = 1; i <= CHECKPOINTS_PER_ENTRY + 5; i++) f.grant(BigInt(i), 1000);
  assert.equal(f.lessor.hasCheckpointsToWrite(f.nowMs), false);
  assert.deepEqual(f.lessor.takeClearedCheckpoints(), []);
  const ids = f.lessor.list().slice(2);
  write(ids.map((ID) => ({ ID, remainingTTL: 7 })));
  f.lessor.remove(ids.pop()!);
  assert.equal(f.lessor.hasCheckpointsToWrite(f.nowMs), true);
  const first = f.lessor.takeClearedCheckpoints();
  assert.equal(first.length, CHECKPOINTS_PER_ENTRY);
  write(first);
  const rest = f.lessor.takeClearedCheckpoints();
  assert.deepEqual(f.lessor.takeClearedCheckpoints(), rest);
  write(rest);
  const taken = [...first, ...rest].sort((a, b) => Number(a.ID - b.ID));
  assert.deepEqual(
    taken,
    ids.sort((a, b) => Number(a - b)).map((ID) => ({ ID, remainingTTL: 0 })),
  );
  assert.equal(f.lessor.hasCheckpointsToWrite(f.nowMs), false);
  write([{ ID: 1n, remainingTTL: 7 }]);
  f.lessor.reload(f.backend);
  f.promote();
  assert.deepEqual(f.lessor.takeClearedCheckpoints(), [{ ID: 1n, remainingTTL: 0 }]);
  write([{ ID: 1n, remainingTTL: 0 }]);
  assert.equal(f.lessor.hasCheckpointsToWrite(f.nowMs), false);
});

test("leases are restored from the backend with the newly configured minimum TTL", () => {
  const f = new Fixture();
  for (let i = 1; i <= 200; i++) f.grant(BigInt(i * (i % 2 === 0 ? 1 : -1)), i);
  f.lessor.attach(200n, "k");
  const lessor = new Lessor({ backend: f.backend, minTtlSeconds: 50 });
  assert.equal(lessor.isPrimary, false);
  assert.deepEqual(lessor.list(), f.restored().list());
  assert.equal(lessor.counters.leasesCount, 200);
  assert.equal(lessor.timeToLive(-3n, 0)!.grantedTtlSeconds, 50);
  assert.equal(lessor.timeToLive(200n, 0)!.grantedTtlSeconds, 200);
  assert.deepEqual(lessor.keysOf(200n), []);
});

test("reload() discards all state and loads from another backend", () => {
  const f = new Fixture();
  f.grant(1n, 10);
  f.lessor.attach(1n, "k");
  let isSettled = false;
  f.lessor.whenSettled(1n, () => {
    isSettled = true;
  });
  const other = new Fixture();
  other.grant(1n, 20);
  other.grant(2n, 20);
  f.lessor.reload(other.backend);
  assert.equal(isSettled, true);
  assert.equal(f.lessor.isPrimary, false);
  assert.deepEqual(f.lessor.list(), [1n, 2n]);
  assert.deepEqual(f.lessor.keysOf(1n), []);
  assert.equal(f.remaining(1n), 20);
  f.lessor.remove(2n);
  assert.equal(other.records().length, 1);
});

test("an unreadable lease record throws CorruptionError", () => {
  const id = utf8ToBytes("\0\0\0\0\0\0\0\x01");
  for (const [key, value] of [
    [utf8ToBytes("short"), leasepb.encodeLease({ ID: 1n, TTL: 5 })],
    [id, leasepb.encodeLease({ ID: 2n, TTL: 5 })],
    [id, utf8ToBytes("\xff")],
  ] as const) {
    const backend = new MemoryBackend();
    backend.put("lease", key, value);
    assert.throws(() => new Lessor({ backend, minTtlSeconds: 2 }), CorruptionError);
  }
});

test("counters track grants, revokes and granted TTLs", () => {
  const f = new Fixture();
  for (const ttl of [2, 3, 4, 60, MAX_TTL_SECONDS]) f.grant(BigInt(ttl), ttl);
  f.lessor.remove(3n);
  const counters = f.lessor.counters;
  assert.equal(counters.leasesCount, 4);
  assert.equal(counters.grantedTotal, 5);
  assert.equal(counters.revokedTotal, 1);
  assert.equal(counters.ttlSumSeconds, 69 + MAX_TTL_SECONDS);
  const filled = counters.ttlBuckets.flatMap((count, bucket) => (count === 0 ? [] : [bucket]));
  // Upper bounds 2, 4, 64, and beyond 2^23.
  assert.deepEqual(filled, [1, 2, 6, 24]);
  assert.equal(counters.ttlBuckets[2], 2);
});

const SEEDS = testSeeds("1-3");

for (const seed of SEEDS) {
  test(`model test: leases never expire early or get lost across leader changes (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    for (let round = 0; round < 20; round++) {
      const f = new Fixture();
      const endMs = new Map<bigint, number>();
      const ttls = new Map<bigint, number>();
      for (let step = 0; step < 300; step++) {
        const id = BigInt(1 + random.below(40));
        const choice = random.below(10);
        if (choice < 3 && !f.lessor.exists(id)) {
          const ttl = f.grant(id, random.below(20));
          ttls.set(id, ttl);
          endMs.set(id, f.nowMs + ttl * 1000);
        } else if (choice < 5) {
          const outcome = f.lessor.renew(id, f.nowMs);
          const expected = !endMs.has(id)
            ? "unknown"
            : endMs.get(id)! <= f.nowMs
              ? "expired"
              : ttls.get(id);
          assert.equal(outcome, expected);
          // A renewal keeps the extension that the lease received at the promotion.
          if (typeof outcome === "number")
            endMs.set(id, Math.max(endMs.get(id)!, f.nowMs + outcome * 1000));
        } else if (choice < 6 && f.lessor.exists(id)) {
          f.lessor.remove(id);
          endMs.delete(id);
        } else if (choice === 6 && random.chance(1, 5)) {
          f.lessor.demote();
          f.nowMs += random.below(10_000);
          f.promote();
          for (const known of endMs.keys()) {
            endMs.set(known, f.nowMs + ELECTION_MS + ttls.get(known)! * 1000);
          }
        } else f.nowMs += random.below(3000);
        const expired = new Set(f.takeExpired());
        for (const [known, end] of endMs) {
          assert.equal(expired.has(known), end <= f.nowMs, `lease ${known} in round ${round}`);
          if (expired.has(known) && random.chance(9, 10)) {
            f.lessor.remove(known);
            endMs.delete(known);
          } else if (expired.has(known)) {
            // Simulate a lost revoke. The lease is returned again after the retry interval.
            f.nowMs += EXPIRED_RETRY_MS;
            assert.ok(f.takeExpired().includes(known));
            f.lessor.remove(known);
            endMs.delete(known);
            // Other leases may have expired during the retry interval, and were returned by the same
            // call.
            for (const [other, otherEnd] of endMs) {
              if (otherEnd > f.nowMs) continue;
              f.lessor.remove(other);
              endMs.delete(other);
            }
          }
        }
      }
    }
  });
}
