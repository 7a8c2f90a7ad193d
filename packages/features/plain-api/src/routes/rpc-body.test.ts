import assert from "node:assert/strict";
import { test } from "node:test";
import * as pb from "@kvorum/proto/etcdserverpb";
import { gatewayMethods } from "@kvorum/server/extension";
import { encodeRpcBody } from "./rpc-body.ts";

const encode = (method: string, text: string) =>
  encodeRpcBody(gatewayMethods.get(`/v3/${method}`)!.request, Buffer.from(text));

test("a misspelling that would change the request is rejected", () => {
  for (const [method, text, error] of [
    ["cluster/member/add", '{"is_learner":true}', /"is_learner"; did you mean "isLearner"/],
    ["cluster/member/add", '{"peer urls":["a"]}', /did you mean "peerURLs"/],
    ["auth/user/add", '{"name":"a","passwd":"x"}', /"passwd", and the request has no "password"/],
    ["auth/user/add", '{"name":"a","passwd":"x","options":{}}', /"passwd"/],
    ["auth/user/changepw", '{"name":"a","password":"","new":"x"}', /"new"/],
    ["auth/user/add", '{"name":"a","options":{"No-Password":true}}', /did you mean "no_password"/],
    ["auth/role/grant", '{"perm":{"permType":"write"}}', /one of READ, WRITE, READWRITE/],
    ["maintenance/alarm", '{"action":"DISARM"}', /action must be one of/],
    ["auth/user/add", '{"name":12345678901234567890}', /invalid value for string/],
    ["maintenance/alarm", "[]", /unexpected token/],
    ["maintenance/alarm", "{", /not valid JSON/],
  ] as const)
    assert.throws(() => encode(method, text), error, text);
});

test("a field whose loss changes nothing is ignored", () => {
  for (const [method, text, clean] of [
    ["auth/user/add", '{"name":"a","password":"x","note":"n"}', '{"name":"a","password":"x"}'],
    ["auth/user/add", '{"options":{"no_password":true},"n":1}', '{"options":{"noPassword":true}}'],
    ["auth/user/add", '{"name":"a","name":"b"}', '{"name":"b"}'],
    ["auth/role/add", '\ufeff{"name":"a","Name":"a","note":"n"}', '{"name":"a"}'],
    ["cluster/member/add", '{"is_learner":false}', ""],
    ["auth/role/grant", '{"perm":{"permType":"read"}}', '{"perm":{"permType":"READ"}}'],
  ] as const)
    assert.deepEqual(encode(method, text), encode(method, clean), text);
});

test("a 64-bit ID keeps its digits, as a number or a string", () => {
  const id = 10276657743932975437n;
  for (const text of [`{"memberID":${id}}`, `{"n":"\\" ${id}","memberID":"${id}"}`])
    assert.equal(pb.decodeAlarmRequest(encode("maintenance/alarm", text)).memberID, id);
});
