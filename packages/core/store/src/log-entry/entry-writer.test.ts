import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom, utf8ToBytes } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { wrapRequest } from "./entry-writer.ts";
import { RequestField } from "./request-fields.ts";

test("wrapRequest() produces the captured bytes of `put foo bar`, except for the ID", () => {
  const request = etcdserverpb.encodePutRequest({
    key: utf8ToBytes("foo"),
    value: utf8ToBytes("bar"),
  });
  const id = 0x694da1f843e8a305n;
  const data = wrapRequest(RequestField.PUT, request, { prefix: 0x694d }, 0xa1f843e8a305);
  assert.equal(
    Buffer.from(data).toString("hex"),
    "220a0a03666f6f1203626172a2060a0885c6a29f84bfe8a669",
  );
  assert.equal(etcdserverpb.decodeInternalRaftRequest(data).header?.ID, id);
});

test("wrapRequest() output round-trips through the codec for any ID and field", () => {
  const seed = 11;
  const random = new SeededRandom(seed);
  for (let round = 0; round < 500; round++) {
    const prefix = random.chance(1, 4) ? 0 : random.below(0x10000);
    const low = random.chance(1, 4)
      ? random.below(300)
      : random.below(0x10000) * 0x1_0000_0000 + random.below(0x1_0000_0000);
    const field = random.pick([RequestField.TXN, RequestField.CLUSTER_MEMBER_ATTR_SET]);
    const data = wrapRequest(field, new Uint8Array(0), { prefix }, low);
    const request = etcdserverpb.decodeInternalRaftRequest(data);
    assert.equal(request.header?.ID, (BigInt(prefix) << 48n) | BigInt(low), `seed ${seed}`);
    assert.ok(request.txn !== null || request.clusterMemberAttrSet !== null);
  }
});

test("wrapRequest() writes the caller into the header, before or after the request", () => {
  const caller = { username: "röt", authRevision: 300 };
  for (const field of [RequestField.PUT, 1100]) {
    const data = wrapRequest(field, new Uint8Array([10, 1, 107]), { prefix: 0xffff }, 7, caller);
    const { header, put, authUserAdd } = etcdserverpb.decodeInternalRaftRequest(data);
    assert.deepEqual(header, { ID: 0xffff_0000_0000_0007n, ...caller });
    assert.equal(put === null, field !== RequestField.PUT);
    assert.equal(authUserAdd === null, field === RequestField.PUT);
  }
  // Short names take a fast path. Both paths must match the codec.
  const names = [
    "a",
    "ü",
    "x".repeat(35),
    "x".repeat(36),
    "x".repeat(37),
    "\u{1f600}".repeat(30),
    "y".repeat(400),
  ];
  for (const username of ["", ...names]) {
    for (const authRevision of [1, 127, 128, 2 ** 31 - 1, 2 ** 31, 2 ** 40]) {
      for (const low of [1, 2 ** 47]) {
        const data = wrapRequest(RequestField.PUT, new Uint8Array(0), { prefix: 0xffff }, low, {
          username,
          authRevision,
        });
        const ID = (0xffffn << 48n) | BigInt(low);
        const header = { ID, username, authRevision };
        assert.deepEqual(etcdserverpb.decodeInternalRaftRequest(data).header, header);
      }
    }
  }
  // An anonymous caller is encoded the same as no caller.
  const nobody = { username: "", authRevision: 0 };
  assert.deepEqual(
    wrapRequest(RequestField.PUT, new Uint8Array(0), { prefix: 1 }, 7, nobody),
    wrapRequest(RequestField.PUT, new Uint8Array(0), { prefix: 1 }, 7),
  );
});
