import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import { kvorumServer, MemberProcess } from "@kvorum/testkit";
import { kv } from "@kvorum/transport";
import { compareKeys, type Step, writeSteps } from "./undelete-keys.ts";

test("undelete stays within the transaction limits, and never overwrites a concurrent write", async (t) => {
  await using member = await MemberProcess.start({
    command: kvorumServer()!,
    flags: ["--unsafe-no-fsync"],
  });
  const etcd = new Etcd({ endpoints: member.clientUrl, timeoutMs: 60_000 });
  t.after(() => etcd.close());
  const { client } = etcd;
  const prefix = Buffer.from([0x61, 0xff]);
  const keyOf = (i: number) => Buffer.concat([prefix, Buffer.from(`${1000 + i}`)]);
  const range = { key: prefix, rangeEnd: Buffer.from("b") };
  await Promise.all(
    Array.from({ length: 300 }, (_, i) =>
      client.unary(kv.put, { key: keyOf(i), value: Buffer.alloc(i < 4 ? 700_000 : 1) }),
    ),
  );
  const revision = (await client.unary(kv.deleteRange, range)).header!.revision - 1;

  const selection = { prefix, toPrefix: prefix, overwrites: false };
  const conflicts: Step[] = [];
  for await (const { steps } of compareKeys(
    client,
    (page) => client.unary(kv.range, { ...page, revision }),
    selection,
  )) {
    await client.unary(kv.put, { key: steps[7]!.key, value: Buffer.from("concurrent") });
    conflicts.push(...(await writeSteps(client, steps)));
  }
  const { kvs } = await client.unary(kv.range, range);
  assert.equal(kvs.length, 300);
  const concurrent = kvs.filter(({ value }) => value.length === "concurrent".length);
  assert.equal(concurrent.length, 3);
  const hex = ({ key }: { key: Uint8Array }) => Buffer.from(key).toString("hex");
  assert.deepEqual(conflicts.map(hex), concurrent.map(hex));
});
