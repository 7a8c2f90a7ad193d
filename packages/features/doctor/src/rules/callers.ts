/** The rule about a caller that dominates a member, a full quota and an invalid limits file. */

import { formatSize } from "@kvorum/base";
import { type Reached, type Report, type Rule, reached } from "./rule.ts";
import { percent, shellWord } from "./text.ts";

/** A caller dominates if it has this share of a load, and that load is above its threshold. */
const DOMINANT_SHARE = 0.8;
const FULL_QUOTA = 0.9;

// biome-ignore format: one line per load
const LOADS = [
  { field: "requestsPerSecond", threshold: 500, text: (n: number) => `${Math.round(n)} requests per second` },
  { field: "receivedBytesPerSecond", threshold: 5e6, text: (n: number) => `${formatSize(n)} of requests per second` },
  { field: "sentBytesPerSecond", threshold: 20e6, text: (n: number) => `${formatSize(n)} of responses per second` },
  { field: "watches", threshold: 10_000, text: (n: number) => `${n} watches` },
  { field: "leases", threshold: 10_000, text: (n: number) => `${n} leases` },
] as const;

export const dominantCaller: Rule = {
  id: "callers",
  title: "Callers and limits",
  run(evidence, report) {
    const members = reached(evidence);
    checkLimits(members, report);
    if (members.every(({ callers }) => callers === undefined)) {
      report.skip(
        "it needs --usage-tracking (usage-tracking in a configuration file) and the root role",
      );
      return;
    }
    for (const { name, endpoint, callers } of members) {
      if (callers === undefined) {
        report.skip(`${name}: its callers are not available`);
        continue;
      }
      report.examined();
      const totals = LOADS.map(({ field }) => callers.reduce((sum, one) => sum + one[field], 0));
      for (const caller of callers.filter(({ kind }) => kind !== "other")) {
        const loads = LOADS.flatMap(({ field, threshold, text }, i) => {
          const share = caller[field] / totals[i]!;
          const dominates = caller[field] >= threshold && share >= DOMINANT_SHARE;
          return dominates ? [`${text(caller[field])} (${percent(share)} of the total)`] : [];
        });
        if (loads.length === 0) continue;
        report.find({
          severity: "warning",
          summary: `The ${caller.kind} ${JSON.stringify(caller.name)} dominates ${name}`,
          evidence: `It accounts for ${loads.join(" and ")}.`,
          cause: "One client sends most of the load, which delays the others.",
          advice: "If that is not intended, fix the client or give it a rule in --limits-file.",
          commands: [`kvorum top --endpoints=${shellWord(endpoint)}`],
        });
      }
    }
  },
};

function checkLimits(members: readonly Reached[], report: Report): void {
  const top = (endpoint: string) => [`kvorum top --once --endpoints=${shellWord(endpoint)}`];
  for (const { name, endpoint, after } of members) {
    if (after["limitsFileInvalid"] !== 1) continue;
    report.examined();
    report.find({
      severity: "warning",
      summary: `The limits file of ${name} is invalid`,
      evidence: "The member still applies the previous limits.",
      cause: "The file was changed or removed. The member cannot restart until it is valid.",
      advice: "Correct the line that this command names.",
      commands: top(endpoint),
    });
  }
  // All members count the same keys.
  const full = members.find(({ after }) => (after["fullestQuota"] ?? 0) >= FULL_QUOTA);
  if (full === undefined) return;
  const share = full.after["fullestQuota"]!;
  report.examined();
  report.find({
    severity: "warning",
    summary: `A prefix quota is ${share < 1 ? "almost " : ""}full`,
    evidence: `The fullest prefix uses ${percent(share)} of its quota on ${full.name}.`,
    cause: "In enforce mode, writes that would exceed the quota are rejected.",
    advice: "Find the prefix with this command. Then delete keys, or raise the quota.",
    commands: top(full.endpoint),
  });
}
