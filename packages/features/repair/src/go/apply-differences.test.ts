import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import { ApplyDifferences } from "./apply-differences.ts";

const key = Uint8Array.of(1);
const put = { requestPut: { key } };

function describe(minor: number, ...requests: object[]): string {
  const differences = new ApplyDifferences(minor);
  for (const [i, request] of requests.entries()) {
    const Data = etcdserverpb.encodeInternalRaftRequest({ header: { ID: 1n }, ...request });
    differences.add({ Index: i + 1, Term: 2, Type: 0, Data });
  }
  return differences.describe().join("\n");
}

test("only the transactions that Go etcd can apply differently are named", () => {
  const reading = (revision: number) => ({
    txn: { success: [put, { requestRange: { key, revision } }] },
  });
  assert.match(describe(6, reading(0), reading(3)), /1 transaction .*index 2\).*fixed revision/);
  assert.equal(describe(7, reading(3)), "");

  const by = (username: string) => ({ header: { ID: 1n, username }, txn: { success: [put] } });
  assert.match(describe(5, by("root"), by("alice")), /index 2\).*permission/);
  const at = (authRevision: number) => ({
    header: { ID: 1n, username: "certificate", authRevision },
    txn: { success: [put] },
  });
  assert.match(describe(6, at(1), at(2)), /1 transaction .*index 2\).*permission/);

  const recreation = { txn: { success: [{ requestDeleteRange: { key } }, put] } };
  const compaction = { compaction: { revision: 2 } };
  assert.match(describe(7, recreation, compaction), /index 1\).*created again/);
  assert.equal(describe(7, compaction, recreation), "");
});
