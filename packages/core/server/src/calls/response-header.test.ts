import assert from "node:assert/strict";
import { test } from "node:test";
import { collectGarbage } from "@kvorum/base/testing";
import { etcdserverpb } from "@kvorum/proto";
import { ResponseHeaders } from "./response-header.ts";

test("ResponseHeaders.field() encodes the header field of a response", () => {
  const headers = new ResponseHeaders({
    clusterId: 0xcdf818194e3a8c32n,
    memberId: 0x8e9e05c52164694dn,
  });
  for (const [revision, term] of [
    [1, 2],
    [0, 2],
    [2 ** 40, 2 ** 33],
    [7, 0],
    [7, 1],
    [7 + 2 ** 20, 1],
  ] as const) {
    const response = etcdserverpb.decodePutResponse(headers.field(revision, term));
    assert.deepEqual(response.header, {
      clusterId: 0xcdf818194e3a8c32n,
      memberId: 0x8e9e05c52164694dn,
      revision,
      raftTerm: term,
    });
  }
});

test("a header is retained only if it is the latest or its revision was revisited", async () => {
  const headers = new ResponseHeaders({ clusterId: 1n, memberId: 2n });
  const first = new WeakRef(headers.field(1, 1));
  const second = headers.field(2, 1);
  assert.equal(headers.field(3, 1), headers.field(3, 1));
  assert.equal(headers.field(2, 1), headers.field(2, 1));
  await collectGarbage();
  assert.equal(first.deref(), undefined);
  assert.equal(etcdserverpb.decodePutResponse(second).header?.revision, 2);
});
