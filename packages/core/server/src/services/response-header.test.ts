import assert from "node:assert/strict";
import { test } from "node:test";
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
