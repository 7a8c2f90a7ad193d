import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { test } from "node:test";
import { PlainClient } from "@kvorum/testkit/features";
import { SEARCH_BYTES } from "./limits.ts";
import { startAuditedMember } from "./testing/audited-member.ts";

/** A successful write of the key `a` at revision 2, in another history of the cluster. */
function foreignRecord(offsetMs: number, padding = ""): string {
  const ts = new Date(Date.now() + offsetMs).toISOString();
  const fields = { method: "Put", key: "a", code: "OK", revision: 2, user: "foreign", padding };
  return `${JSON.stringify({ ts, ...fields })}\n`;
}

test("a change finds only the write that made it, however many newer records there are", async (t) => {
  const existingLog = foreignRecord(-3_600_000);
  const { url, logPath, records } = await startAuditedMember(t, { existingLog });
  const api = new PlainClient(url);
  await api.put("a", "x");
  await api.send("POST /txn", { body: { do: [{ put: "b/1", value: "x" }, { get: "a" }] } });
  await api.send("DELETE /range?prefix=b/");
  // This request changes nothing, and reports the same revision.
  await api.send("DELETE /keys/b/1");
  await records();
  appendFileSync(logPath, foreignRecord(3_600_000, "x".repeat(4096)).repeat(SEARCH_BYTES / 4000));
  const found = async (key: string, revision: number) => {
    const { json } = await api.send(`GET /audit?key=${key}&revision=${revision}`);
    assert.equal(json.next, null);
    return json.records.map(({ user, method, count }: Record<string, unknown>) =>
      [user, method, count].join(""),
    );
  };
  assert.deepEqual(await found("a", 2), ["Put"]);
  assert.deepEqual(await found("b/1", 3), ["Txn"]);
  assert.deepEqual(await found("a", 3), []);
  assert.deepEqual(await found("b/1", 4), ["DeleteRange1"]);
  assert.equal((await api.send("GET /audit?revision=2")).status, 400);
});

test("a lease ID finds its grant, its writes and its revocation", async (t) => {
  const { url, records } = await startAuditedMember(t, {});
  const api = new PlainClient(url);
  const { lease } = (await api.send("POST /leases?ttl=600")).json;
  await api.send("POST /leases?ttl=600");
  await api.send("POST /txn", { body: { do: [{ put: "a", value: "x", lease }] } });
  await api.send(`DELETE /leases/${lease}`);
  await records();
  const { json } = await api.send(`GET /audit?lease=${lease.toUpperCase()}&reads=false`);
  assert.deepEqual(
    json.records.map(({ method }: { method: string }) => method),
    ["LeaseRevoke", "Txn", "LeaseGrant"],
  );
});
