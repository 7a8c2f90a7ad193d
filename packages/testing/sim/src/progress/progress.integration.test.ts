import { after, test } from "node:test";
import { testSeeds } from "@kvorum/testkit";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { callsFinish, canceledLocksLeave, leasesSurvive, replayFitsQuota } from "./invariants.ts";
import { STEADY_FAULTS } from "./steady-faults.ts";

after(setWalDefaults(65_536));

for (const invariant of [callsFinish, leasesSurvive, canceledLocksLeave, replayFitsQuota]) {
  for (const fault of STEADY_FAULTS) {
    test(`${invariant.name} holds with ${fault.name}`, async () => {
      for (const seed of testSeeds("1-3")) {
        await invariant(fault, seed).catch((cause: unknown) => {
          throw new Error(`failed with KVORUM_SEEDS=${seed}-${seed}`, { cause });
        });
      }
    });
  }
}
