/** Collects the additional evidence for `kvorum doctor --migration`. */

import type { Progress } from "@kvorum/command-kit";
import type { Etcd } from "@kvorum/library";
import { ClientError } from "@kvorum/transport";
import type { MigrationEvidence } from "../../evidence/evidence.ts";
import { scanKeys } from "../../evidence/key-scan.ts";
import { LiveSizeTally } from "../../evidence/store-size.ts";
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

/**
 * Attempts a login without a name. AuthStatus cannot be used, because a Go member writes that
 * request to the log, and 3.4 members cannot apply it.
 */
async function isAuthEnabled(etcd: Etcd): Promise<boolean> {
  try {
    await etcd.raw.auth.authenticate({});
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (error.message.includes("authentication is not enabled")) return false;
    if (!error.message.includes("authentication failed")) throw error;
  }
  return true;
}
