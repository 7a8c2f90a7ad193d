/** Keys, watches, leases and locks over gRPC. The member's CPU time counts. */

import assert from "node:assert/strict";
import { type Init, v3electionpb, v3lockpb } from "@kvorum/proto";
import * as pb from "@kvorum/proto/etcdserverpb";
import { until } from "@kvorum/testkit";
import { kv, lease, maintenance, watchMethod } from "@kvorum/transport";
import { countdown, type Grpc } from "../grpc-client.ts";
import { bytes, keyOf, list, prefixRange, repeat, VALUE } from "../loops.ts";
import type { Suite } from "../suite.ts";

const { MOD } = pb.CompareTarget;
const { GREATER, LESS } = pb.CompareResult;

const keys: Suite = {
  name: "keys",
  async start(side) {
    const { grpc } = await side.serve();
    return async (t) => {
      const prefix = `${t.label}/`;
      const size = t.size(10_240);
      const key = (i: number) => bytes(keyOf(prefix, i % size));
      const batches = (work: (first: number) => Promise<unknown>) => () =>
        repeat(Math.ceil(size / 128), 4, (batch) => work(batch * 128));
      const batchSize = Math.min(128, size);
      await t.time("txn of 128 puts", { size }, () => grpc.fill(prefix, size));
      await t.time(
        "txn of 128 gets",
        { size },
        batches((first) =>
          grpc.send(kv.txn, {
            success: list(batchSize, (i) => ({ requestRange: { key: key(first + i) } })),
          }),
        ),
      );
      await t.time(
        "txn of 128 compares and puts",
        { size },
        batches(async (first) => {
          const compare = list(batchSize, (i) => ({
            key: key(first + i),
            target: MOD,
            result: GREATER,
            modRevision: 0n,
          }));
          const success = list(batchSize, (i) => ({
            requestPut: { key: key(first + i), value: VALUE },
          }));
          assert.ok((await grpc.call(kv.txn, { compare, success })).succeeded);
        }),
      );
      const range = (name: string, times: number, options: Init<pb.RangeRequest>) =>
        t.time(name, { size, units: size * times }, () =>
          repeat(times, 1, () => grpc.send(kv.range, { ...prefixRange(prefix), ...options })),
        );
      const sortOrder = pb.SortOrder.DESCEND;
      await range("range, whole", 3, {});
      await range("range, count only", 20, { countOnly: true });
      await range("range, keys only", 3, { keysOnly: true });
      await range("range, last key", 3, { sortOrder, sortTarget: pb.SortTarget.KEY, limit: 1 });
      await range("range, newest 10", 3, { sortOrder, sortTarget: pb.SortTarget.MOD, limit: 10 });
      await range("range, sorted by value", 3, { sortOrder, sortTarget: pb.SortTarget.VALUE });
      await range("range, revision filter", 3, { minModRevision: 1e9 });
      const compare = [{ ...prefixRange(prefix), target: MOD, result: GREATER, modRevision: 0n }];
      await t.time("txn comparing a range", { size, units: size * 3 }, () =>
        repeat(3, 1, () => grpc.send(kv.txn, { compare })),
      );
      await t.time("HashKV", { size }, () => grpc.send(maintenance.hashKv, {}));
      await t.time("Defragment", { size }, () => grpc.send(maintenance.defragment, {}));
      await t.time("DeleteRange", { size }, async () =>
        assert.equal((await grpc.call(kv.deleteRange, prefixRange(prefix))).deleted, size),
      );
      await t.time("Compact", { size }, async () =>
        grpc.send(kv.compact, { revision: await grpc.revision(), physical: true }),
      );
    };
  },
};

const WATCHED_KEYS = 5000;
const eventsOf = ({ events }: pb.WatchResponse): number => events.length;

const watches: Suite = {
  name: "watches",
  async start(side) {
    const { grpc } = await side.serve();
    return async (t) => {
      const prefix = `${t.label}/`;
      const size = t.size(3000);
      const startRevision = (await grpc.revision()) + 1;
      await t.time("txn of 1 compare and put", { size }, () =>
        repeat(size, 200, (i) => {
          const key = bytes(keyOf(prefix, i % WATCHED_KEYS));
          const compare = [{ key, target: MOD, result: LESS, modRevision: 1_000_000_000n }];
          return grpc.send(kv.txn, { compare, success: [{ requestPut: { key, value: VALUE } }] });
        }),
      );
      await t.time("watch catch-up", { size }, () => grpc.catchUp(prefix, startRevision, size));
      await t.time("watch catch-up, previous values", { size }, () =>
        grpc.catchUp(prefix, startRevision, size, true),
      );
      await t.time("watch catch-up, 100 watchers of 1 key each", { size }, async () => {
        const stream = grpc.stream(watchMethod);
        let events = 0;
        for (let i = 0; i < Math.min(100, size); i++) {
          stream.send({ createRequest: { key: bytes(keyOf(prefix, i)), startRevision } });
          events += Math.ceil((size - i) / WATCHED_KEYS);
        }
        await stream.until(countdown(events, eventsOf));
        stream.cancel();
      });

      const watchers = t.size(1000);
      const folder = (i: number) => `${keyOf(`w/${prefix}`, i % watchers)}/`;
      const stream = grpc.stream(watchMethod);
      await t.time("watch create, distinct prefixes", { size: watchers }, () => {
        for (let i = 0; i < watchers; i++)
          stream.send({ createRequest: { ...prefixRange(folder(i)), watchId: BigInt(i + 1) } });
        return stream.until(countdown(watchers, ({ created }) => Number(created)));
      });
      const puts = t.fixed(3000);
      await t.time("put among prefix watchers", { size: watchers, units: puts }, () =>
        Promise.all([
          repeat(puts, 50, (i) =>
            grpc.send(kv.put, { key: bytes(`${folder(i * 7)}k`), value: VALUE }),
          ),
          stream.until(countdown(puts, eventsOf)),
        ]),
      );
      await t.time("watch cancel", { size: watchers }, () => {
        for (let i = 0; i < watchers; i++)
          stream.send({ cancelRequest: { watchId: BigInt(i + 1) } });
        return stream.until(countdown(watchers, ({ canceled }) => Number(canceled)));
      });
      stream.cancel();
    };
  },
};

let leasesCount = 0;
/** Returns a function from an index below `count` to a lease ID that no other call returns. */
function leaseIds(count: number): (index: number) => bigint {
  const first = leasesCount + 1;
  leasesCount += count;
  return (index) => BigInt(first + index);
}

const leases: Suite = {
  name: "leases",
  async start(side) {
    const { grpc } = await side.serve();
    return async (t) => {
      const size = t.size(1000);
      const id = leaseIds(size);
      const each = (name: string, call: (i: number) => Promise<unknown>) =>
        t.time(name, { size }, () => repeat(size, 200, call));
      await each("lease grant", (i) => grpc.send(lease.grant, { ID: id(i), TTL: 3600 }));
      await each("put with a lease", (i) =>
        grpc.send(kv.put, { key: bytes(keyOf("l/", i)), value: VALUE, lease: id(i) }),
      );
      await t.time("lease keep-alive", { size }, async () => {
        const stream = grpc.stream(lease.keepAlive);
        for (let i = 0; i < size; i++) stream.send({ ID: id(i) });
        await stream.until(countdown(size, () => 1));
        stream.cancel();
      });
      const units = t.fixed(5000);
      await t.time("lease time-to-live", { size, units }, () =>
        repeat(units, 200, (i) => grpc.send(lease.timeToLive, { ID: id(i % size), keys: true })),
      );
      await t.time("lease list", { size, units: size * 20 }, () =>
        repeat(20, 1, () => grpc.send(lease.leases, {})),
      );
      await each("lease revoke", (i) => grpc.send(lease.revoke, { ID: id(i) }));

      // Go etcd revokes about a thousand expired leases a second, so this case is smaller.
      const expiring = t.size(300);
      await t.time("lease grant and expiry", { size: expiring }, async () => {
        await repeat(expiring, 200, () => grpc.send(lease.grant, { TTL: 2 }));
        await until(async () => (await grpc.call(lease.leases, {})).leases.length === 0, {
          intervalMs: 500,
        });
      });
    };
  },
};

const LOCK = {
  path: "/v3lockpb.Lock/Lock",
  encode: v3lockpb.encodeLockRequest,
  decode: v3lockpb.decodeLockResponse,
};
const UNLOCK = {
  path: "/v3lockpb.Lock/Unlock",
  encode: v3lockpb.encodeUnlockRequest,
  decode: v3lockpb.decodeUnlockResponse,
};
const CAMPAIGN = {
  path: "/v3electionpb.Election/Campaign",
  encode: v3electionpb.encodeCampaignRequest,
  decode: v3electionpb.decodeCampaignResponse,
};
const RESIGN = {
  path: "/v3electionpb.Election/Resign",
  encode: v3electionpb.encodeResignRequest,
  decode: v3electionpb.decodeResignResponse,
};

/** Resolves, once the caller is first in the queue, with the function that leaves it. */
type Acquire = (
  grpc: Grpc,
  request: { name: Buffer; lease: bigint },
) => Promise<() => Promise<unknown>>;

const lock: Acquire = async (grpc, request) => {
  const { key } = await grpc.call<v3lockpb.LockRequest, v3lockpb.LockResponse>(LOCK, request);
  return () => grpc.send<v3lockpb.UnlockRequest, object>(UNLOCK, { key });
};

const campaign: Acquire = async (grpc, request) => {
  const { leader } = await grpc.call<v3electionpb.CampaignRequest, v3electionpb.CampaignResponse>(
    CAMPAIGN,
    request,
  );
  return () => grpc.send<v3electionpb.ResignRequest, object>(RESIGN, { leader });
};

const locks: Suite = {
  name: "locks",
  async start(side) {
    const { grpc, member } = await side.serve();
    const clients = await Promise.all(list(4, () => side.connect(member.clientPort)));
    return async (t) => {
      const size = t.size(50);
      const id = leaseIds(size + 1);
      await t.prepare(() =>
        repeat(size + 1, 100, (i) => grpc.send(lease.grant, { ID: id(i), TTL: 3600 })),
      );
      const queue = (name: string, acquire: Acquire) => async () => {
        const release = await acquire(grpc, { name: bytes(name), lease: id(size) });
        const waiters = list(size, async (i) =>
          (await acquire(clients[i % 4]!, { name: bytes(name), lease: id(i) }))(),
        );
        await until(async () => (await grpc.count(`${name}/`)) > size, { intervalMs: 100 });
        await Promise.all([release(), ...waiters]);
      };
      await t.time("Lock, queued waiters", { size }, queue(`lock-${t.label}`, lock));
      await t.time("Campaign, queued candidates", { size }, queue(`vote-${t.label}`, campaign));
      await t.time("Lock, uncontended", { size: size * 2 }, () =>
        repeat(size * 2, 20, async (i) =>
          (await lock(grpc, { name: bytes(`free-${i}`), lease: id(i % size) }))(),
        ),
      );
    };
  },
};

export const grpcSuites: readonly Suite[] = [keys, watches, leases, locks];
