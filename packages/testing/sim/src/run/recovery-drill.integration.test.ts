import assert from "node:assert/strict";
import { test } from "node:test";
import { IS_DRILL, searchSeeds, seedSetting } from "@kvorum/base/testing";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { RecoveryDrill } from "./recovery-drill.ts";

const seeds = searchSeeds(IS_DRILL ? "25" : "12");

test("a recovery keeps every write on the survivor's disk, also if it is interrupted", async (t) => {
  t.after(setWalDefaults(8192));
  const totals = new Map<string, number>();
  for (const seed of seeds) {
    const drill = new RecoveryDrill(seed);
    await drill.run().catch((cause: unknown) => {
      throw new Error(`failed with ${seedSetting(seed)}`, { cause });
    });
    for (const [name, count] of Object.entries(drill.counts))
      totals.set(name, (totals.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...totals]));
  if (seeds.length > 11) for (const [name, total] of totals) assert.ok(total > 0, name);
});
