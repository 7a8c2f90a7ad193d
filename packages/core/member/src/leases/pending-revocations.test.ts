import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { MemoryStorage } from "@kvorum/raft";
import { PendingRevocations } from "./pending-revocations.ts";

test("a revocation is pending from its commit until it is applied", () => {
  const revoke = (ID: bigint) => ({ leaseRevoke: { ID } });
  const requests = [revoke(1n), null, { leaseGrant: { ID: 3n } }, revoke(2n), revoke(1n)];
  const log = new MemoryStorage();
  log.append(
    requests.map((request, i) => ({
      Index: i + 1,
      Term: 1,
      Type: raftpb.EntryType.EntryNormal,
      Data: request && etcdserverpb.encodeInternalRaftRequest({ header: { ID: 9n }, ...request }),
    })),
  );
  const progress = { appliedIndex: 0, committedIndex: 0 };
  const revocations = new PendingRevocations(log, progress);
  const pending = (appliedIndex: number, committedIndex: number) => {
    Object.assign(progress, { appliedIndex, committedIndex });
    return [1n, 2n, 3n].filter((id) => revocations.has(id));
  };
  assert.deepEqual(pending(0, 0), []);
  assert.deepEqual(pending(0, 3), [1n]);
  assert.deepEqual(pending(0, 5), [1n, 2n]);
  assert.deepEqual(pending(4, 5), [1n]);
  assert.deepEqual(pending(5, 5), []);
});
