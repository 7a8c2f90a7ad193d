import assert from "node:assert/strict";
import { test } from "node:test";
import { runWords } from "./testing/run-words.ts";
import { ScriptedMember } from "./testing/scripted-member.ts";

test("a command fails after --command-timeout if the member never responds", async () => {
  const commands = {
    "Lease/LeaseLeases": "lease list",
    "Lease/LeaseTimeToLive": "lease timetolive 1",
    "Auth/UserList": "user list",
    "Auth/RoleAdd": "role add r",
    "KV/Txn": "txn",
  };
  await using member = await ScriptedMember.start(
    Object.fromEntries(Object.keys(commands).map((path) => [`/etcdserverpb.${path}`, () => {}])),
  );
  const flags = [`--endpoints=${member.endpoint}`, "--dial-timeout=0", "--command-timeout=20ms"];
  for (const line of Object.values(commands)) {
    const { exit, stderr } = await runWords([...line.split(" "), ...flags], { input: "\n\n\n" });
    assert.notEqual(exit, 0, line);
    assert.match(stderr, /deadline exceeded/, line);
  }
});
