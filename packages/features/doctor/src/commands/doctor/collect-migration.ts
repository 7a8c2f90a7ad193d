/** Collects the additional evidence for `kvorum doctor --migration`. */

import type { Progress } from "@kvorum/command-kit";
import type { MigrationEvidence } from "../../evidence/evidence.ts";
import { scanKeys } from "../../evidence/key-scan.ts";
import { LiveSizeTally } from "../../evidence/store-size.ts";
import { isAuthEnabled } from "./auth-status.ts";
import type { MemberProbe } from "./member-probe.ts";

export async function collectMigration(
  probes: readonly MemberProbe[],
  serving: MemberProbe | undefined,
  progress: Progress,
): Promise<MigrationEvidence> {
  const v2 = await Promise.all(probes.map((probe) => probe.hasV2Data()));
  const liveSizes = await serving?.attempt(async (etcd) => {
    const tally = new LiveSizeTally();
    await scanKeys(etcd, progress, (_kv, recordBytes) => tally.add(recordBytes));
    return tally.finish();
  });
  return {
    kvorumEndpoints: probes.filter(({ isKvorum }) => isKvorum).map(({ endpoint }) => endpoint),
    isAuthEnabled: (await serving?.attempt(isAuthEnabled)) ?? null,
    hasV2Data: v2.includes(true) || (v2.includes(false) ? false : null),
    liveSizes: liveSizes ?? null,
  };
}
