// Lists of integration tests that the test runner treats specially. Each name is a path below
// packages/, without `.integration.test.ts`.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { packagesFolder } from "./workspaces.mjs";

export const isIntegrationTest = (file) => file.endsWith(".integration.test.ts");

/** Returns the source file of a name in one of the lists. */
export function testFile(name) {
  const file = join(packagesFolder, `${name}.integration.test.ts`);
  if (!existsSync(file)) throw new Error(`scripts/test-plan.mjs lists ${name}, which is missing`);
  return file;
}

/** The integration tests of a plain `npm test`: one for each feature and command. */
export const QUICK = [
  "commands/etcdctl/src/txn-input",
  "commands/kvorum/src/run",
  "core/server/src/server",
  "features/audit/src/processes",
  "features/backup/src/commands/undelete-keys",
  "features/console/src/member/console",
  "features/console/src/size-budget",
  "features/discovery/src/commands/service/service",
  "features/discovery/src/consul/kv",
  "features/discovery/src/dns/dns",
  "features/doctor/src/member/doctor-route",
  "features/example/src/example",
  "features/history/src/history",
  "features/join/src/commands/remove",
  "features/kubernetes/src/run",
  "features/limits/src/limits",
  "features/plain-api/src/keys",
  "features/pprof/src/pprof",
  "features/repair/src/repair/run",
  "features/setup/src/local-cluster",
  "features/space/src/space",
  "testing/end-to-end/src/interop/grpc-js",
  "testing/end-to-end/src/interop/tracing",
  "testing/end-to-end/src/release/shipped-forms",
  "testing/test-server/src/manual",
  "testing/test-server/src/public-api",
];

/** Tests that do not depend on real time. They run at a lower priority, in this order. */
const BACKGROUND = [
  "testing/sim/src/run/many-seeds",
  "testing/end-to-end/src/release/npm-package",
  "testing/end-to-end/src/faults/bad-requests",
  "testing/end-to-end/src/v2/differential",
  "testing/end-to-end/src/differential/differential",
  "core/server/src/gateway-golden",
  "core/storage/src/wal/crash-states",
  "features/backup/src/simulation",
  "testing/sim/src/planted/planted-bugs",
  "testing/sim/src/progress/progress",
  "testing/sim/src/progress/redirected-calls",
  "testing/sim/src/progress/redirected-streams",
  "testing/sim/src/run/recovery-drill",
  "testing/sim/src/run/shrink",
];

/**
 * Tests that need most of two cores. They run one at a time, because next to another test, either
 * can get too little CPU time to meet its timeouts.
 */
const ALONE = [
  "testing/end-to-end/src/compatibility/gate",
  "testing/bench/src/comparison",
  "testing/end-to-end/src/monitoring/alerts",
  "testing/end-to-end/src/migration/round-trip",
  "testing/end-to-end/src/release/npm-versions",
];

/** Splits integration tests into the background tests, those that run alone, and the others. */
export function lanesOf(files) {
  const [background, alone] = [BACKGROUND, ALONE].map((names) =>
    names.map(testFile).filter((file) => files.includes(file)),
  );
  const paired = files.filter((file) => !background.includes(file) && !alone.includes(file));
  return { background, alone, paired };
}

/** The longest tests of a full run and of a plain `npm test`. They start first, in this order. */
export const LONGEST = [
  "testing/end-to-end/src/durability/durability",
  "testing/end-to-end/src/cluster/crash",
  "testing/end-to-end/src/cluster/mixed",
  "testing/end-to-end/src/cluster/network-faults",
  "testing/end-to-end/src/fault-matrix/selection",
  "testing/bench/src/scenarios/scenarios",
  "commands/etcdutl/src/take-over",
  "features/limits/src/limits",
  "testing/end-to-end/src/release/shipped-forms",
];
