import assert from "node:assert/strict";
import { test } from "node:test";
import { mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { jsonMessage, writeJson } from "./json-text.ts";
import { Output } from "./output-buffer.ts";

test("writeJson() prints a long list in chunks, since it may exceed the string limit", () => {
  const type = pb.messageTypes["RangeResponse"]!;
  const count = 50_000;
  const kv = { ...mvccpb.createKeyValue(), key: Buffer.from("a"), version: 1 };
  const chunks: string[] = [];
  const output = new Output((bytes) => chunks.push(Buffer.from(bytes).toString()));
  writeJson(output, type, { ...pb.createRangeResponse(), kvs: Array(count).fill(kv), count });
  output.flush();
  assert.ok(chunks.length > 1);
  const kvs = Array(count).fill({ key: "YQ==", version: 1 });
  assert.equal(chunks.join(""), JSON.stringify({ kvs, count }));
  assert.equal(jsonMessage(type, pb.createRangeResponse()), "{}");
});
