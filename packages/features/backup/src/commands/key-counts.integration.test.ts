import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { kvorumServer, MemberProcess, TemporaryDirectory } from "@kvorum/testkit";
import { backupJson, startRestored } from "./testing/backup-commands.ts";

test("key counts omit the record with which a restore raises the revision", async () => {
  using directory = TemporaryDirectory.create({ name: "key-counts" });
  const path = (name: string) => join(directory.path, name);
  const backUp = ({ clientUrl }: MemberProcess) => backupJson("now", `--endpoints=${clientUrl}`);
  const flags = [`--backup-url=${path("first")}`];
  await using original = await MemberProcess.start({ command: kvorumServer()!, flags });
  for (const key of ["a", "b"])
    await fetch(`${original.clientUrl}/api/v1/keys/${key}`, { method: "PUT", body: "v" });
  await backUp(original);

  await using restored = await startRestored(
    [`--from=${path("first")}`],
    [`--backup-url=${path("second")}`],
  );
  const from = `--from=${path("second")}`;
  const results = [
    restored.result,
    await (await fetch(`${restored.member.clientUrl}/api/v1/stats`)).json(),
    await backUp(restored.member),
    await backupJson("export", from, path("exported.db")),
    await backupJson("restore", from, `--data-dir=${path("data")}`),
  ];
  assert.deepEqual(
    results.map(({ keys }) => keys),
    [2, 2, 2, 2, 2],
  );
});
