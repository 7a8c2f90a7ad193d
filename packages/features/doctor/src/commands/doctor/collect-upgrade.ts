/** Collects the additional evidence for `kvorum doctor --upgrade`. */

import type { UpgradeEvidence } from "../../evidence/evidence.ts";
import { isAuthEnabled } from "./auth-status.ts";
import type { MemberProbe } from "./member-probe.ts";

export async function collectUpgrade(
  probes: readonly MemberProbe[],
  serving: MemberProbe | undefined,
): Promise<UpgradeEvidence> {
  // Every member of this release reports this metric.
  const older = probes.filter(
    ({ isKvorum, metricsPage }) => isKvorum && !/^kvorum_diverged_store /m.test(metricsPage!),
  );
  return {
    isAuthEnabled: (await serving?.attempt(isAuthEnabled)) ?? null,
    members: older.map(({ endpoint, metricsPage, commandLine }) => ({
      endpoint,
      flags: commandLine && flagsOf(commandLine),
      features: ["audit", "backup", "catalog"].filter((name) =>
        metricsPage!.includes(`\nkvorum_${name}_`),
      ),
      hasV2Data: /^kvorum_v2_store_size_bytes [1-9]/m.test(metricsPage!),
    })),
  };
}

/** Returns the flags that are set. Values can be secret, so only their use of TLS is kept. */
function flagsOf(commandLine: readonly string[]): { name: string; hasTlsUrl: boolean }[] {
  return commandLine.flatMap((word, index) => {
    const [, name, value = commandLine[index + 1] ?? ""] =
      /^--?([a-z][\w-]*)(?:=(.*))?$/.exec(word) ?? [];
    if (name === undefined || value === "false" || word.endsWith("=")) return [];
    return [{ name, hasTlsUrl: /(^|,)(https|unixs):/.test(value) }];
  });
}
