/** Renders both Helm charts with the same values, and compares the manifests. */

import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { renderChart } from "../chart/manifests.ts";
import type { Comparison, Finding } from "./comparison.ts";
import { manifestValues, missingFacts } from "./output-facts.ts";

const VALUES = {
  defaults: {},
  features: {
    members: 5,
    tlsSecret: "tls",
    auth: { rootPasswordSecret: "root" },
    audit: { enabled: true },
    console: { enabled: true },
    maintenance: { autoDefrag: true, autoSpaceRecovery: true },
    serviceAccount: { create: true },
    serviceMonitor: { enabled: true },
    backup: { url: "s3://bucket/prefix", s3: { credentialsSecret: "s3" } },
  },
  restore: {
    members: 1,
    restore: { enabled: true, from: "s3://bucket/prefix" },
    backup: { s3: { credentialsSecret: "s3" } },
  },
};

export async function compareCharts(comparison: Comparison): Promise<Finding[]> {
  const { baseline, candidate, log } = comparison;
  const missing = skipWithout("helm");
  if (missing) {
    comparison.skip(missing);
    return [];
  }
  const released = join(baseline.root, "deploy/chart");
  const before = factsOf(released);
  log(`${before.length} values`);
  using copy = TemporaryDirectory.create({ name: "chart" });
  cpSync(join(candidate.root, "deploy/chart"), copy.path, { recursive: true });
  // The first file hides the change of version. With the second, the new templates get the old
  // defaults, as in `helm upgrade --reuse-values`.
  return ["Chart.yaml", "values.yaml"].flatMap((file) => {
    cpSync(join(released, file), join(copy.path, file));
    return missingFacts(before, factsOf(copy.path));
  });
}

function factsOf(chart: string): string[] {
  // A chart that has `auth.enabled` requires it, and the schema of any other chart rejects it.
  const schema = JSON.parse(readFileSync(join(chart, "values.schema.json"), "utf8"));
  const choice = "enabled" in schema.properties.auth.properties ? { enabled: false } : {};
  const features = { ...VALUES.features, auth: { ...VALUES.features.auth, ...choice } };
  return (
    Object.entries({ ...VALUES, features })
      .flatMap(([name, values]) =>
        renderChart(chart, values).flatMap((manifest) =>
          manifestValues(manifest, `chart (${name}): ${manifest.kind}/${manifest.metadata.name}`),
        ),
      )
      // The checksum also changes if the template only gains a value.
      .filter((fact) => !fact.includes("checksum/pod-template"))
  );
}
