import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { until } from "@kvorum/base/testing";
import { TemporaryDirectory } from "@kvorum/testkit";
import { startTestMember } from "@kvorum/testkit/features";

/** Makes the archiver's log reader return an entry twice. */
const FAULT = `
  const { CommittedLogReader } = await import(${JSON.stringify(import.meta.resolve("@kvorum/storage"))});
  const { read } = CommittedLogReader.prototype;
  CommittedLogReader.prototype.read = function (...args) {
    return read.apply(this, args).flatMap((entry) => Buffer.from(entry.Data ?? "").includes("twice") ? [entry, entry] : entry);
  };`;

test("a failed assertion in the archiver stops the backups before it writes", async (t) => {
  const directory = TemporaryDirectory.create({ name: "backup" });
  const [fault, archive] = [join(directory.path, "fault.mjs"), join(directory.path, "archive")];
  writeFileSync(fault, FAULT);
  process.env["NODE_OPTIONS"] = `--import=${pathToFileURL(fault)}`;
  const { etcd, output, url } = await startTestMember(t, {
    isOnDisk: true,
    flags: [
      `--data-dir=${join(directory.path, "data")}`,
      `--backup-url=file://${archive}`,
      "--backup-segment-interval=100ms",
      "--backup-verify-interval=0",
    ],
  });
  t.after(() => directory.remove());
  const metrics = async () => (await fetch(`${url}/metrics`)).text();
  await until(() => output.join("").includes("archived a full snapshot"));
  await etcd.put("a", "once");
  const segments = () =>
    readdirSync(archive, { recursive: true }).filter((name) => `${name}`.endsWith(".seg"));
  await until(() => segments().length > 0);
  const before = segments();

  await etcd.put("a", "twice");
  await until(() =>
    /extension stopped after a failed assertion.*repeats entries/.test(output.join("")),
  );
  assert.match(await metrics(), /^kvorum_extension_stopped\{extension="backup"} 1$/m);
  assert.match(await metrics(), /^kvorum_backup_failing 1$/m);
  await etcd.put("a", "later");
  assert.deepEqual(segments(), before);
});
