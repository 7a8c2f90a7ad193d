import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { ValueError } from "../codecs.ts";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Topic } from "./topic.ts";

test("Topic: a message is decoded once, and shown in logs", async () => {
  const { store } = new SmallEtcd().connect();
  const topic = new Topic(store.json<{ text: string }>(), "t");
  const from = await topic.publish({ text: "hello" });
  for await (const one of topic.subscribe({ from })) {
    assert.equal(one.message, one.message);
    assert.match(inspect(one), /hello/);
    break;
  }
});

test("Topic: an undecodable message does not block the next one", async () => {
  const { store } = new SmallEtcd().connect();
  const topic = new Topic(store.json<number>(), "t");
  const from = await topic.publish(1);
  await store.put("t", "{odd");
  await topic.publish(3);
  const seen: unknown[] = [];
  for await (const one of topic.subscribe({ from })) {
    try {
      seen.push(one.message);
    } catch (error) {
      assert.ok(error instanceof ValueError);
      seen.push("odd");
    }
    if (seen.length === 3) break;
  }
  assert.deepEqual(seen, [1, "odd", 3]);
});
