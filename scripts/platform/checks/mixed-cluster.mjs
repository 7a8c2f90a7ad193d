// Only an emulation runs this check, on Linux.

import { test } from "node:test";
import { assertSameHashes, sendSnapshot, startCluster } from "./support.mjs";

const { emulated, linux } = JSON.parse(process.env.KVORUM_PLATFORM_COMMANDS);

test("an emulated member and Linux members exchange snapshots", async (t) => {
  const members = await startCluster(t, (member) => {
    member.command = member.name === "a" ? emulated : linux;
  });
  const [a, b, c] = members;
  await sendSnapshot(members, a, b);
  await assertSameHashes(members);
  await sendSnapshot(members, c, a);
  await assertSameHashes(members);
});
