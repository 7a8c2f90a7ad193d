import assert from "node:assert/strict";
import { test } from "node:test";
import { isSafeToRetry } from "./safe-retries.ts";

const hangUp = { code: "ECONNRESET" };
const body = Buffer.alloc(0);

test("a write is retried after a reset, but not after other socket errors", () => {
  const write = { method: "POST", path: "/v3/kv/put", body };
  const retries = (code: string) => isSafeToRetry(write, { code, syscall: "read" });
  const codes = ["ECONNRESET", "EPIPE", "ETIMEDOUT", "EHOSTUNREACH"];
  assert.deepEqual(codes.filter(retries), ["ECONNRESET", "EPIPE"]);
  assert.equal(isSafeToRetry(write, hangUp), false);
});

test("an idempotent POST is retried, but not a write to a key that is named after it", () => {
  const retries = (path: string) => isSafeToRetry({ method: "POST", path, body }, hangUp);
  for (const path of [
    "/v3beta/kv/range",
    "/v3beta/maintenance/status",
    "/v3beta/auth/authenticate",
    "/v3beta/lease/keepalive",
    "/api/v1/rpc/cluster/member/list",
    "/api/v1/rpc/maintenance/status?member=1f",
    "/api/v1/services/web/host-1/beat",
  ]) {
    assert.deepEqual([retries(path), retries(`/v2/keys${path}`)], [true, false], path);
  }
});

const retries = (path: string, json: object | string): boolean => {
  const body = Buffer.from(typeof json === "string" ? json : JSON.stringify(json));
  return isSafeToRetry({ method: "POST", path, body }, hangUp);
};

test("a transaction is retried only if no branch has a write", () => {
  const gateway = (operation: object) => ({
    compare: [{ key: "YQ==" }],
    success: [{ request_range: { key: "YQ==" }, request_put: null }],
    failure: [{ requestTxn: { failure: [operation] } }],
  });
  const plain = (operation: object) => ({
    if: [{ key: "put", exists: true }],
    do: [{ get: "delete" }],
    else: [{ transaction: { else: [operation] } }],
  });
  assert.equal(retries("/v3beta/kv/txn", gateway({ requestRange: {} })), true);
  for (const name of ["requestPut", "request_delete_range", "unknown"])
    assert.equal(retries("/v3/kv/txn", gateway({ [name]: {} })), false, name);
  assert.equal(retries("/api/v1/txn", plain({ getAll: { prefix: "a" } })), true);
  for (const name of ["put", "putBase64", "delete", "deleteBase64"])
    assert.equal(retries("/api/v1/txn", plain({ get: "a", [name]: "" })), false, name);
  for (const text of ["{", "null", '{"success":[{"requestPut":{}}]} {}'])
    assert.equal(retries("/v3/kv/txn", text), false, text);
});

test("an RPC is retried only if it reads", () => {
  assert.equal(retries("/api/v1/rpc/cluster/member/add", {}), false);
  const alarm = (request: object) => retries("/api/v1/rpc/maintenance/alarm", request);
  const requests = [{}, { action: "GET" }, { action: "DEACTIVATE" }, { action: 1 }];
  assert.deepEqual(requests.map(alarm), [true, true, false, false]);
});
