import assert from "node:assert/strict";
import { test } from "node:test";
import { isSafeToRetry } from "./safe-retries.ts";

const hangUp = { code: "ECONNRESET" };

test("a write is retried after a reset, but not after other socket errors", () => {
  const write = { method: "POST", path: "/v3/kv/put" };
  const retries = (code: string) => isSafeToRetry(write, { code, syscall: "read" });
  const codes = ["ECONNRESET", "EPIPE", "ETIMEDOUT", "EHOSTUNREACH"];
  assert.deepEqual(codes.filter(retries), ["ECONNRESET", "EPIPE"]);
  assert.equal(isSafeToRetry(write, hangUp), false);
});

test("an idempotent POST is retried, but not a write to a key that is named after it", () => {
  const retries = (path: string) => isSafeToRetry({ method: "POST", path }, hangUp);
  for (const path of [
    "/v3beta/kv/range",
    "/v3beta/maintenance/status",
    "/v3beta/auth/authenticate",
    "/v3beta/lease/keepalive",
    "/api/v1/services/web/host-1/beat",
  ]) {
    assert.deepEqual([retries(path), retries(`/v2/keys${path}`)], [true, false], path);
  }
});
