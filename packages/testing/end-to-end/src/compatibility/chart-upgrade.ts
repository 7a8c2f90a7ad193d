/**
 * Installs the baseline's chart on a real kube-apiserver, upgrades the release, and compares the
 * settings that a container would receive. Rendered manifests do not show what a patch does.
 */

import { join } from "node:path";
import { skipWithout } from "@kvorum/testkit";
import { ApiServer, HELM_PROGRAMS } from "../chart/api-server.ts";
import { liveSettings, OVERRIDES } from "../chart/live-settings.ts";
import type { Comparison, Finding } from "./comparison.ts";

export async function compareChartUpgrades(comparison: Comparison): Promise<Finding[]> {
  const missing = skipWithout("kube-apiserver", ...HELM_PROGRAMS);
  if (missing) {
    comparison.skip(missing);
    return [];
  }
  const [released, current] = [comparison.baseline, comparison.candidate].map(({ root }) =>
    join(root, "deploy/chart"),
  ) as [string, string];
  const values = { environment: OVERRIDES, tlsSecret: "tls", maintenance: { autoDefrag: true } };
  await using server = await ApiServer.start();
  const findings: Finding[] = [];
  // Helm 4 keeps patching a release of Helm 3 on the client, and applies its own on the server.
  for (const [installer, upgrader] of [
    ["helm-3", "helm-3"],
    ["helm-3", "helm"],
    ["helm", "helm"],
  ] as const) {
    const name = `${installer}-to-${upgrader}`;
    server.helm(installer, values, "install", name, released, "--no-hooks");
    const before = await liveSettings(server, name);
    server.helm(upgrader, values, "upgrade", name, current, "--no-hooks");
    const after = await liveSettings(server, name);
    for (const [setting, value] of Object.entries(before)) {
      if (after[setting] === value) continue;
      const details = `was: ${value}\nnow: ${after[setting] ?? "unset"}`;
      findings.push({ text: `chart upgrade (${name}): ${setting}`, details });
    }
    comparison.log(`${name}: ${Object.keys(before).length} settings`);
  }
  return findings;
}
