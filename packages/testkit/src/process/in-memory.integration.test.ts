import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { MemberProcess } from "./member-process.ts";
import { kvorumServer } from "./server-command.ts";

test("etcd --in-memory writes no data, and restarts empty under a new ID", async () => {
  const flags = ["--in-memory"];
  await using member = await MemberProcess.start({ command: kvorumServer()!, flags });
  const call = async (method: string) => {
    const body = JSON.stringify({ key: btoa("k") });
    const response = await fetch(`${member.clientUrl}/v3/kv/${method}`, { method: "POST", body });
    return (await response.json()) as { header: { member_id: string }; count?: string };
  };
  await call("put");
  const before = await call("range");
  assert.equal(before.count, "1");
  assert.match(member.output, /nothing is durable/);
  await member.restart();
  const after = await call("range");
  assert.equal(after.count, undefined);
  assert.notEqual(after.header.member_id, before.header.member_id);
  assert.deepEqual(readdirSync(member.dataDirectory), []);
});
