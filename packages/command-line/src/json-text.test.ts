import assert from "node:assert/strict";
import { test } from "node:test";
import { mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { jsonMessage, jsonPieces } from "./json-text.ts";

test("jsonPieces() keeps the items of a list apart, which together may be too long for a string", () => {
  const type = pb.messageTypes["RangeResponse"]!;
  const kvs = ["a", "b"].map((key) => ({
    ...mvccpb.createKeyValue(),
    key: Buffer.from(key),
    version: 1,
  }));
  const response = { ...pb.createRangeResponse(), kvs, count: 2 };
  const pieces = jsonPieces(type, response);
  assert.ok(pieces.includes('{"key":"YQ==","version":1}'), pieces.join("\n"));
  assert.equal(pieces.join(""), jsonMessage(type, response));
  assert.equal(jsonPieces(type, pb.createRangeResponse()).join(""), "{}");
});
