import assert from "node:assert/strict";
import { test } from "node:test";
import { mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { jsonChunks, jsonMessage } from "./json-text.ts";

test("jsonChunks() emits list items separately, since together they may exceed the string limit", () => {
  const type = pb.messageTypes["RangeResponse"]!;
  const kvs = ["a", "b"].map((key) => ({
    ...mvccpb.createKeyValue(),
    key: Buffer.from(key),
    version: 1,
  }));
  const response = { ...pb.createRangeResponse(), kvs, count: 2 };
  const chunks = jsonChunks(type, response);
  assert.ok(chunks.includes('{"key":"YQ==","version":1}'), chunks.join("\n"));
  assert.equal(chunks.join(""), jsonMessage(type, response));
  assert.equal(jsonChunks(type, pb.createRangeResponse()).join(""), "{}");
});
