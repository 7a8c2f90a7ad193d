/** Repairs the directory that a power cut has left, and compares the plan and the result with the ledger. */

import { join } from "node:path";
import { etcdserverpb } from "@kvorum/proto";
import { dataLayout } from "@kvorum/storage";
import type { DrillOptions } from "../drill.ts";
import { type PrintedPlan, readAfterStart } from "../verdict.ts";
import { type Cut, type Keys, keysOf } from "./cut.ts";
import { ALL_KEYS, type Recording, stateAt } from "./recording.ts";

export interface Case extends Cut {
  readonly recording: Recording;
  readonly directory: string;
  /** Returns what Go etcd serves without a repair, or with the older meta page. Null if it fails. */
  serve(isReverted: boolean): Promise<Keys | null>;
}

export interface Verdict {
  readonly outcome: "no damage" | "refused" | "exact" | "named losses";
  /** The share of the keys at the time of the cut that have the right value. */
  readonly share: number;
  /** What the plan claimed, although the result does not hold it. */
  readonly falseClaim: string | null;
  /** Values that a stale overflow page has changed. Without checksums, no plan can rule those out. */
  readonly alteredCount: number;
  readonly isWorseThanRevert: boolean;
  readonly output: string;
}

export async function judge(
  subject: Case,
  kvorum: DrillOptions["kvorum"],
  work: string,
): Promise<Verdict> {
  const { recording, directory, writtenIndex } = subject;
  const out = join(work, "repaired");
  const { stdout, stderr } = await kvorum([
    ...["repair", "--data-dir", directory, "--apply", "--out", out, "-w", "json"],
    ...["--keep-readable", "--disable-auth", "--others-lost"],
  ]);
  const { plan, repaired } = JSON.parse(stdout || "{}") as {
    plan?: PrintedPlan;
    repaired?: boolean;
  };
  const isUndamaged = plan?.kind === "start";
  let keys: Keys | null = null;
  if (isUndamaged) keys = await subject.serve(false);
  else if (repaired) {
    keys = await readAfterStart(dataLayout(out), (store) => {
      const all = { ...etcdserverpb.createRangeRequest(), ...ALL_KEYS };
      return keysOf(etcdserverpb.decodeRangeResponse(store.range(all).body));
    });
  }
  const truth = stateAt(recording, recording.revisions[writtenIndex]!);
  const live = [...truth.values()].filter(({ value }) => value !== null);
  const shareOf = (served: Keys | null) =>
    live.filter(({ key, value }) => served?.get(key) === value).length / live.length;
  const share = shareOf(keys);
  const altered = [...(keys ?? [])].flatMap(([key, value]) => {
    const written = recording.ledger.filter((change) => change.key === key);
    const hasLength = written.some((change) => change.value?.split("/")[0] === value.split("/")[0]);
    return hasLength && written.every((change) => change.value !== value) ? key : [];
  });
  const isLossy = plan?.losses?.some((loss) => loss.includes("Old values"));
  let outcome: Verdict["outcome"] = isLossy ? "named losses" : "exact";
  if (!repaired) outcome = isUndamaged ? "no damage" : "refused";
  return {
    outcome,
    share,
    falseClaim: outcome === "refused" ? null : falseClaimOf(subject, plan!, keys, altered),
    alteredCount: altered.length,
    isWorseThanRevert: share < 1 && !isUndamaged && share < shareOf(await subject.serve(true)),
    output: stdout.replace(/\s+/g, " ") + stderr,
  };
}

function falseClaimOf(
  subject: Case,
  plan: PrintedPlan,
  keys: Keys | null,
  altered: readonly string[],
): string | null {
  const { recording, loggedIndex, writtenIndex } = subject;
  const { revisions, ledger } = recording;
  if (keys === null) return "no damage was found, but Go etcd fails";
  const { keptIndex = loggedIndex, losses = [], uncertainKeys = [], proved, keysCount } = plan;
  if ((keysCount ?? keys.size) !== keys.size)
    return `the result has ${keys.size} keys, not ${keysCount}`;
  if (keptIndex < loggedIndex && losses.some((loss) => loss.includes("No known write")))
    return `the WAL reaches index ${loggedIndex}`;

  const ranges = [
    ...(losses.find((loss) => loss.startsWith("Keys:")) ?? "").matchAll(
      /from (?:the start|revision (\d+)) to (?:the end|revision (\d+))/g,
    ),
  ];
  const isInGap = (revision: number) =>
    ranges.some(
      ([, from = 0, to = Infinity]) => Number(from) <= revision && revision <= Number(to),
    );
  // A member that has restarted has appended entries that are not in the recording.
  const isEndUnchecked = plan.kind === "store" && proved?.index === null;
  const from = isEndUnchecked ? proved.revision : revisions[Math.min(keptIndex, loggedIndex)]!;
  const to = revisions[writtenIndex]!;
  const expected = stateAt(recording, from);
  const later = ledger.filter(({ revision }) => revision > from && revision <= to);
  for (const key of new Set([...keys.keys(), ...expected.keys()])) {
    const [value = null, last] = [keys.get(key), expected.get(key)];
    if (value === (last?.value ?? null) || altered.includes(key)) continue;
    if (later.some((change) => change.key === key && change.value === value)) continue;
    const origin = ledger.find((change) => change.key === key && change.value === value);
    const revision = last?.revision ?? Infinity;
    // A compaction drops the record of a deletion, so that a deleted key returns from a gap.
    const hasReturned = last?.value === null && origin !== undefined && isInGap(origin.revision);
    const isNamed = uncertainKeys.includes(JSON.stringify(key));
    if (value !== null && origin === undefined && !isNamed) return `${key} never had its value`;
    if (hasReturned || isNamed) continue;
    if (!isInGap(revision)) return `the loss of ${key} at revision ${revision} is not named`;
    if (revision <= (proved?.revision ?? 0)) return `revision ${revision} is not complete`;
  }
  return null;
}
