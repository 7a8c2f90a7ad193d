/**
 * Tests that clients of leasing proxies see a single history, even if messages to the cluster are
 * lost.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8, type Clock, SeededRandom } from "@kvorum/base";
import { FakeTime, seedSetting, testSeeds } from "@kvorum/base/testing";
import { type Init, etcdserverpb as pb } from "@kvorum/proto";
import { Logger } from "@kvorum/telemetry";
import { ClientError, kv } from "@kvorum/transport";
import { LeasingKv } from "./leasing-kv.ts";
import {
  callWithoutTimeout,
  keyBytes,
  LossyCluster,
  SimulatedLink,
} from "./testing/lossy-cluster.ts";

const PREFIX = "own/";

interface Proxy {
  readonly leasing: LeasingKv;
  readonly link: SimulatedLink;
  readonly get: (key: string, more?: Init<pb.RangeRequest>) => Promise<pb.RangeResponse>;
  readonly put: (key: string, value: string, more?: Init<pb.PutRequest>) => Promise<pb.PutResponse>;
  readonly remove: (key: string, rangeEnd?: string) => Promise<pb.DeleteRangeResponse>;
  readonly txn: (request: Init<pb.TxnRequest>) => Promise<pb.TxnResponse>;
}

/** @param speed - the rate of the proxy's clock relative to simulated time */
function startProxy(cluster: LossyCluster, speed = 1, token?: string): Proxy {
  const { time } = cluster;
  const clock: Clock = {
    monotonicMs: () => time.monotonicMs() * speed,
    wallMs: () => time.wallMs(),
  };
  const link = new SimulatedLink(cluster);
  const log = Logger.create({ level: "fatal", format: "json", sinks: [], clock });
  const leasing = new LeasingKv({
    prefix: PREFIX,
    cluster: link,
    direct: link,
    clock,
    timers: time,
    log,
  });
  leasing.start();
  const call = async (path: string, bytes: Uint8Array): Promise<Uint8Array> =>
    await leasing.call(path, bytes, callWithoutTimeout(token));
  return {
    leasing,
    link,
    get: async (key, more = {}) => {
      const bytes = pb.encodeRangeRequest({ key: keyBytes(key), ...more });
      const recalled = leasing.recall(pb.decodeRangeRequest(bytes), callWithoutTimeout(token));
      return pb.decodeRangeResponse(recalled ?? (await call(kv.range.path, bytes)));
    },
    put: async (key, value, more = {}) => {
      const request = { key: keyBytes(key), value: keyBytes(value), ...more };
      return pb.decodePutResponse(await call(kv.put.path, pb.encodePutRequest(request)));
    },
    remove: async (key, rangeEnd = "") => {
      const request = { key: keyBytes(key), rangeEnd: keyBytes(rangeEnd) };
      return pb.decodeDeleteRangeResponse(
        await call(kv.deleteRange.path, pb.encodeDeleteRangeRequest(request)),
      );
    },
    txn: async (request) =>
      pb.decodeTxnResponse(await call(kv.txn.path, pb.encodeTxnRequest(request))),
  };
}

/** Advances fake time until `work` settles. */
async function run<Result>(time: FakeTime, work: Promise<Result>): Promise<Result> {
  let isDone = false;
  const ended = work.finally(() => {
    isDone = true;
  });
  ended.catch(() => {
    // The await below rethrows the error.
  });
  while (!isDone) await time.advanceSettled(1000);
  return await ended;
}

interface Scene {
  readonly time: FakeTime;
  readonly cluster: LossyCluster;
  readonly records: () => readonly string[];
}

async function withScene(work: (scene: Scene) => Promise<void>): Promise<void> {
  const time = new FakeTime();
  const cluster = new LossyCluster(time, new SeededRandom(1));
  const records = () => cluster.names().filter((name) => name.startsWith(PREFIX));
  await run(time, work({ time, cluster, records }));
}

/** Long enough to grant a lease and start a watch. */
const START_MS = 1000;

function pause(time: FakeTime, ms: number): Promise<void> {
  return new Promise((resolve) => {
    time.after(ms, resolve);
  });
}

test("a partitioned owner serves reads until its lease may have expired, and other proxies wait until then", async () => {
  await withScene(async ({ time, cluster, records }) => {
    const [one, two] = [startProxy(cluster), startProxy(cluster)];
    await pause(time, START_MS);
    await one.put("a", "1");
    await one.get("a");
    assert.deepEqual(records(), [`${PREFIX}a`]);
    one.link.isCut = true;
    const recalled = async (): Promise<boolean> => {
      const before = one.leasing.localResponsesCount;
      const lastMs = time.monotonicMs();
      const response = one.get("a").catch(() => null);
      await Promise.race([response, pause(time, 1)]);
      assert.ok(time.monotonicMs() - lastMs <= 1);
      return one.leasing.localResponsesCount > before;
    };
    assert.ok(await recalled());
    let writtenMs = 0;
    const write = two.put("a", "2").then(() => {
      writtenMs = time.monotonicMs();
    });
    let respondedMs = 0;
    while (writtenMs === 0) {
      if (await recalled()) respondedMs = time.monotonicMs();
      await pause(time, 500);
    }
    await write;
    assert.ok(respondedMs > 40_000 && writtenMs > respondedMs, `${respondedMs} ${writtenMs}`);
    one.link.isCut = false;
    const { kvs } = await one.get("a");
    assert.equal(bytesToUtf8(kvs[0]!.value), "2");
    for (const { leasing } of [one, two]) await leasing.close();
  });
});

test("data under the prefix that is not an ownership record is left unchanged", async () => {
  await withScene(async ({ time, cluster }) => {
    const [one, two] = [startProxy(cluster), startProxy(cluster)];
    await pause(time, START_MS);
    const data = { key: keyBytes(`${PREFIX}a`), value: keyBytes("data") };
    cluster.apply(kv.put.path, pb.encodePutRequest(data));
    await one.get("a");
    await one.get("b");
    await two.put("a", "1");
    await one.put("a", "2");
    await two.remove("a", "c");
    assert.equal(bytesToUtf8(cluster.at(`${PREFIX}a`, cluster.revision)!.value), "data");
    assert.equal(cluster.at("a", cluster.revision), null);
    for (const { leasing } of [one, two]) await leasing.close();
  });
});

test("authenticated clients read from the cluster and do not acquire ownership", async () => {
  await withScene(async ({ time, cluster, records }) => {
    const named = startProxy(cluster, 1, "token");
    await pause(time, START_MS);
    await named.put("a", "1");
    for (let i = 0; i < 3; i++) await named.get("a");
    assert.deepEqual([records(), named.leasing.localResponsesCount], [[], 0]);
    await named.leasing.close();
  });
});

test("clients of leasing proxies see a single history despite message loss", async () => {
  const first = Date.now() % 1_000_000;
  for (const seed of testSeeds(`${first}-${first + 1}`)) {
    try {
      const counts = await randomRun(seed);
      assert.ok(counts.recalled > 0 && counts.lostWrites > 0, JSON.stringify(counts));
    } catch (error) {
      throw new Error(`with ${seedSetting(seed)}: ${String(error)}`, { cause: error });
    }
  }
});

const KEYS = ["a", "b", "c", "d"];
const RUN_MS = 150_000;

async function randomRun(seed: number): Promise<{ recalled: number; lostWrites: number }> {
  const random = new SeededRandom(seed);
  const time = new FakeTime();
  const cluster = new LossyCluster(time, random);
  const proxies = [1, 0.95, 1.05].map((speed) => startProxy(cluster, speed));
  let lostWrites = 0;
  let valuesCount = 0;
  let shouldStop = false;

  /**
   * Checks that all values read were current at a single revision between the request and the
   * response.
   */
  const check = (
    first: number,
    header: pb.ResponseHeader | null,
    seen: readonly (readonly [key: string, response: pb.RangeResponse])[],
  ): void => {
    const isTrueAt = (revision: number): boolean =>
      seen.every(([key, { kvs }]) => {
        const kv = cluster.at(key, revision);
        if (kv === null || kvs[0] === undefined) return kv === null && kvs[0] === undefined;
        const { version, modRevision, createRevision, value } = kvs[0];
        return (
          bytesToUtf8(value) === bytesToUtf8(kv.value) &&
          modRevision === kv.modRevision &&
          createRevision === kv.createRevision &&
          version === kv.version
        );
      });
    const text = (): string =>
      seen.map(([key, { kvs }]) => `${key}=${kvs[0] && bytesToUtf8(kvs[0].value)}`).join();
    assert.ok(isTrueAt(header!.revision), `${text()} was not so at ${header!.revision}`);
    for (let revision = first; revision <= cluster.revision; revision++) {
      if (isTrueAt(revision)) return;
    }
    assert.fail(`${text()} was not so from ${first} to ${cluster.revision}`);
  };

  const work = async (proxy: Proxy): Promise<void> => {
    while (!shouldStop) {
      await pause(time, random.below(200));
      const key = KEYS[random.below(KEYS.length)]!;
      const other = KEYS[random.below(KEYS.length)]!;
      const first = cluster.revision;
      const value = String(++valuesCount);
      const read = (name: string) => ({ requestRange: { key: keyBytes(name) } });
      try {
        switch (random.below(20)) {
          case 0:
          case 1:
            await proxy.put(key, value);
            break;
          case 2:
            await proxy.remove(key);
            break;
          case 7:
            if (random.below(3) === 0) await proxy.put(key, value, { lease: cluster.grant(5) });
            break;
          case 3:
            if (random.below(3) === 0) await proxy.remove("b", "d");
            break;
          case 4:
            if (random.below(6) === 0) await proxy.remove("\0", "\0");
            break;
          case 5: {
            const isThere = { key: keyBytes(key), target: pb.CompareTarget.VERSION, version: 1n };
            const { header, succeeded, responses } = await proxy.txn({
              compare: [{ ...isThere, result: pb.CompareResult.GREATER }],
              success: [
                { requestPut: { key: keyBytes(key), value: keyBytes(value) } },
                read(other),
              ],
              failure: [read(key), read(other)],
            });
            const ranges = responses.map(({ responseRange }) => responseRange);
            if (!succeeded)
              check(first, header, [
                [key, ranges[0]!],
                [other, ranges[1]!],
              ]);
            break;
          }
          case 6: {
            const { header, responses } = await proxy.txn({ success: [read(key), read(other)] });
            const [one, two] = responses.map(({ responseRange }) => responseRange!);
            check(first, header, [
              [key, one!],
              [other, two!],
            ]);
            break;
          }
          default: {
            const response = await proxy.get(key);
            check(first, response.header, [[key, response]]);
          }
        }
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        lostWrites++;
      }
    }
  };
  const trouble = async (): Promise<void> => {
    while (!shouldStop) {
      await pause(time, random.below(30_000));
      const { link } = proxies[random.below(proxies.length)]!;
      if (random.below(2) === 0) link.lostPercent = random.below(10);
      else {
        link.isCut = true;
        await pause(time, random.below(90_000));
        link.isCut = false;
      }
    }
  };
  const all = Promise.all([
    ...proxies.flatMap((proxy) => [work(proxy), work(proxy), work(proxy)]),
    trouble(),
  ]);
  time.after(RUN_MS, () => {
    shouldStop = true;
  });
  await run(time, all);
  await run(time, Promise.all(proxies.map(({ leasing }) => leasing.close())));
  await time.advanceSettled(100_000);
  const left = cluster.names().filter((name) => name.startsWith(PREFIX));
  assert.deepEqual(left, [], "ownership records outlived their proxies");
  return {
    recalled: proxies.reduce((sum, { leasing }) => sum + leasing.localResponsesCount, 0),
    lostWrites,
  };
}
