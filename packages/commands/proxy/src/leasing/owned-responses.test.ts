import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToLatin1, SeededRandom, utf8ToBytes } from "@kvorum/base";
import { type Init, etcdserverpb as pb } from "@kvorum/proto";
import { ReferenceModel } from "@kvorum/testkit";
import { changedKey, changesOf } from "./key-changes.ts";
import { requestsKey, respondToRange, respondToTxn } from "./owned-responses.ts";

const KEYS = ["a", "b", "c"].map(utf8ToBytes);
const header = { revision: 0 };

function requestOf(random: SeededRandom): pb.TxnRequest {
  const key = () => KEYS[random.below(KEYS.length)]!;
  const number = () => random.below(12);
  const isOften = () => random.below(3) > 0;
  const compare = (): Init<pb.Compare> => ({
    key: key(),
    target: random.below(5),
    result: random.below(4),
    ...[
      { version: BigInt(random.below(4)) },
      { createRevision: BigInt(number()) },
      { modRevision: BigInt(number()) },
      { value: Uint8Array.of(random.below(5)) },
      { lease: BigInt(random.below(2)) },
    ][random.below(5)],
  });
  const range = (): Init<pb.RangeRequest> => ({
    key: key(),
    limit: random.below(3),
    keysOnly: !isOften(),
    countOnly: !isOften(),
    ...(isOften()
      ? {}
      : {
          minModRevision: number(),
          maxModRevision: number(),
          minCreateRevision: number(),
          maxCreateRevision: number(),
        }),
  });
  const operations = (depth: number): Init<pb.RequestOp>[] =>
    Array.from({ length: random.below(3) }, () =>
      depth < 2 && !isOften() ? { requestTxn: txn(depth + 1) } : { requestRange: range() },
    );
  const txn = (depth: number): Init<pb.TxnRequest> => ({
    compare: Array.from({ length: random.below(3) }, compare),
    success: operations(depth),
    failure: operations(depth),
  });
  return pb.decodeTxnRequest(pb.encodeTxnRequest(txn(0)));
}

/**
 * Serializes a response without its headers, because clients do not use the headers of nested
 * responses.
 */
function withoutHeaders(response: Init<pb.TxnResponse>): string {
  const bytes = pb.encodeTxnResponse(response);
  return JSON.stringify(pb.decodeTxnResponse(bytes), (name, value: unknown) =>
    name === "header" ? undefined : typeof value === "bigint" ? String(value) : value,
  );
}

test("local responses for known keys match the cluster's across random writes", () => {
  const seed = Date.now() % 1_000_000;
  const random = new SeededRandom(seed);
  const model = new ReferenceModel();
  const known = new Map(
    KEYS.map((key) => [bytesToLatin1(key), { kv: null as pb.RangeResponse["kvs"][0] | null }]),
  );
  for (let i = 0; i < 3000; i++) {
    const request = requestOf(random);
    const due = model.evaluate({ method: "Txn", request }, null).response as pb.TxnResponse;
    const given = respondToTxn(request, (name) => known.get(name) ?? null, header);
    assert.equal(withoutHeaders(given!), withoutHeaders(due), `seed ${seed}, request ${i}`);

    if (i % 5 > 0) continue;
    const key = KEYS[random.below(KEYS.length)]!;
    const isThere = known.get(bytesToLatin1(key))!.kv !== null;
    const write: Init<pb.RequestOp>[] = [
      { requestDeleteRange: { key, rangeEnd: utf8ToBytes("c") } },
      { requestPut: { key, value: Uint8Array.of(i % 5), ignoreValue: isThere && i % 2 === 0 } },
      { requestTxn: { success: [{ requestPut: { key, value: Uint8Array.of(i % 7) } }] } },
    ];
    const success = [write[random.below(write.length)]!];
    const written = pb.decodeTxnRequest(pb.encodeTxnRequest({ success }));
    const { response, events } = model.evaluate({ method: "Txn", request: written }, null);
    const changes = changesOf(written.success, (response as pb.TxnResponse).responses);
    const revision = model.revision + 1;
    for (const [name, state] of known) {
      known.set(name, { kv: changedKey(name, state.kv, changes, revision) });
    }
    if (events.length > 0) model.revision++;
  }
});

test("only reads of a single known key at the current revision are served locally", () => {
  const request = (more: Init<pb.RangeRequest>): pb.RangeRequest =>
    pb.decodeRangeRequest(pb.encodeRangeRequest({ key: KEYS[0], ...more }));
  assert.ok(requestsKey(request({})));
  for (const more of [
    { key: new Uint8Array(0) },
    { rangeEnd: KEYS[1] },
    { revision: 3 },
    { sortOrder: 1 },
  ]) {
    assert.ok(!requestsKey(request(more)), JSON.stringify(more));
  }
  assert.deepEqual(respondToRange(request({}), { kv: null }, header), { header });
  const txn = (more: Init<pb.TxnRequest>): pb.TxnRequest =>
    pb.decodeTxnRequest(pb.encodeTxnRequest(more));
  const find = (name: string) => (name === "a" ? { kv: null } : null);
  const read = { requestRange: { key: KEYS[0] } };
  const compare = { key: KEYS[0], target: pb.CompareTarget.VERSION, version: 1n };
  const write = { requestPut: { key: KEYS[0] } };
  assert.ok(
    respondToTxn(txn({ compare: [compare], success: [write], failure: [read] }), find, header),
  );
  assert.equal(respondToTxn(txn({ success: [read, write] }), find, header), null);
  assert.equal(
    respondToTxn(txn({ success: [{ requestRange: { key: KEYS[1] } }] }), find, header),
    null,
  );
  assert.equal(
    respondToTxn(txn({ compare: [{ ...compare, rangeEnd: KEYS[1] }] }), find, header),
    null,
  );
});
