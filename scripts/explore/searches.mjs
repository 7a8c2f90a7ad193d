// The randomized tests that npm run explore runs. Each takes its seeds from KVORUM_SEEDS.

import { join } from "node:path";
import { packagesFolder } from "../workspaces.mjs";

const SIM = "testing/sim/src/run";
const STORE = "core/store/src";
const REPAIR = "features/repair/src";
const CATALOG = "client/catalog/src";
const END_TO_END = "testing/end-to-end/src";

// The name, the share of the time, the seeds per process, the file, and a pattern for its tests' names.
const TABLE = [
  ["cluster", 8, 40, `${SIM}/many-seeds.integration`, "every guarantee"],
  ["long-faults", 6, 10, `${SIM}/many-seeds.integration`, "long faults"],
  ["backups", 6, 20, "features/backup/src/simulation.integration", "many seeds"],
  ["backup-denials", 2, 10, "features/backup/src/simulation", "denied different objects"],
  ["raft", 2, 200, "core/raft/src/testing/random-run"],
  ["recovery", 2, 10, `${SIM}/recovery-drill.integration`],
  ["repair", 3, 10, `${REPAIR}/drill.integration`],
  ["repair-claims", 1, 500, `${REPAIR}/sources/partial-source.integration`, "no plan"],
  ["catalog-checks", 1, 30, `${CATALOG}/checking/checker.integration`, "member faults"],
  ["catalog-keys", 0.5, 50, `${CATALOG}/view/random-keys`],
  ["wal", 2, 2, "core/storage/src/wal/crash-states.integration"],
  ["store", 1, 20, `${STORE}/store`, "seed"],
  ["watch", 1, 200, `${STORE}/watch/watch-property`, "seed"],
  ["watch-follower", 0.5, 100, `${STORE}/watch/watch-store`, "seed"],
  ["proxy-watch", 1, 100, "commands/proxy/src/watch/watch-pairs"],
  ["lease", 0.5, 100, `${STORE}/lease/lessor`, "seed"],
  ["crash-cycles", 2, 2, `${END_TO_END}/durability/durability.integration`, "kills under load"],
  ["operations", 6, 1, `${END_TO_END}/operations/operations.integration`],
  ["go-v3", 4, 1, `${END_TO_END}/differential/random-requests.integration`],
  ["go-v2", 2, 1, `${END_TO_END}/v2/differential.integration`],
];

/** These kill real processes at random moments, so a replay of a failure can pass by chance. */
const CLEARED_BY_HAND = ["crash-cycles", "operations"];

export const SEARCHES = TABLE.map(([name, weight, seedsCount, stem, pattern]) => {
  const file = join(packagesFolder, `${stem}.test.ts`);
  return {
    name,
    weight,
    seedsCount,
    file,
    pattern,
    isClearedByHand: CLEARED_BY_HAND.includes(name),
  };
});
