import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FakeTime, until } from "@kvorum/base/testing";
import { TemporaryDirectory } from "@kvorum/testkit";
import { LogFile } from "./log-file.ts";

for (const [limit, keptCount] of [
  [{ maxBackups: 10 }, 10],
  [{ maxAgeDays: 7, compress: true }, 8],
] as const) {
  test(`in 60 days with restarts, the audit log stops growing with ${JSON.stringify(limit)}`, async (t) => {
    const directory = TemporaryDirectory.create({ name: "audit-rotation" });
    t.after(() => directory.remove());
    const clock = new FakeTime();
    const path = join(directory.path, "audit.log");
    const rotation = {
      maxSizeMegabytes: 1,
      maxAgeDays: 0,
      maxBackups: 0,
      localTime: false,
      compress: false,
      ...limit,
    };
    const open = () =>
      new LogFile({ path, rotation, clock, isSynced: true, memberDirectories: [] });
    // The records of two days do not fit in one file.
    const records = Buffer.alloc(600_000, "{}\n");
    let file = open();
    t.after(() => file.close());
    for (let day = 0; day < 60; day++) {
      if (day % 9 === 8) {
        file.close();
        file = open();
      }
      await file.append(records, true);
      assert.equal(statSync(path).size, records.length);
      await until(
        () => {
          const rotated = readdirSync(directory.path).filter((name) => name !== "audit.log");
          return (
            rotated.length === Math.min(day, keptCount) &&
            rotated.every((name) => name.endsWith(rotation.compress ? ".gz" : ".log"))
          );
        },
        { what: `the cleanup of day ${day}` },
      );
      clock.advance(86_400_000);
    }
  });
}
