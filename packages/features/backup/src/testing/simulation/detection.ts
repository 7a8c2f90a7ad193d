/** Damages the chain of a healthy writer, and checks how soon its status stops being "ok". */

import assert from "node:assert/strict";
import { fullDataName, manifestName, parseName } from "@kvorum/archive";
import { LISTING_CHECK_INTERVALS } from "../../limits.ts";
import type { ModelCluster } from "./cluster.ts";

/** The latency of the requests and jobs that a check needs. */
const SLACK_MS = 1000;

export const HARMS = [
  "lost newest",
  "truncated newest",
  "unreadable newest",
  "lost older",
  "changed bytes",
  "loss during an upload",
] as const;

export async function checkDetection(
  cluster: ModelCluster,
  harm: (typeof HARMS)[number],
): Promise<void> {
  const { members, settings, store, world } = cluster;
  const { segmentIntervalMs, verifyIntervalMs } = settings;
  const backups = world.random.pick(members.filter((member) => member.backups!.isWriter)).backups!;
  const { chain, lastFull, archived } = backups.status();
  const objects = [...store.objects.keys()]
    .map((name) => ({ name, ...parseName(name)! }))
    .filter((one) => one.chain === chain && ["segment", "manifest", "full-data"].includes(one.kind))
    .filter(({ name, index }) => index <= archived!.index && !cluster.unreadable.has(name));
  const newest =
    archived!.index > lastFull!.index
      ? objects.findLast(({ kind, index }) => kind === "segment" && index === archived!.index)!.name
      : manifestName(chain!, lastFull!.index);
  let limitMs = segmentIntervalMs;
  /** Whether a newer snapshot or retention has made the object irrelevant to the check. */
  let isExcused = (): boolean => false;
  const hasNewFull = () => backups.status().lastFull!.index > lastFull!.index;
  world.note(`harm: ${harm}`);
  if (harm === "lost newest") store.lose(newest);
  else if (harm === "truncated newest") cluster.truncate(newest);
  else if (harm === "unreadable newest") {
    cluster.deny(newest);
    isExcused = hasNewFull;
  } else if (harm === "lost older") {
    limitMs *= LISTING_CHECK_INTERVALS + 2;
    // Retention may remove the objects before a snapshot that is unreadable or expires in this period.
    const mayExpire =
      settings.retentionMs < world.time.monotonicMs() + limitMs ||
      cluster.unreadable.size > 0 ||
      members.some(({ host }) => host.clockHistory.length > 1);
    const complete = objects.filter(
      ({ kind, index }) => kind !== "full-data" || store.objects.has(manifestName(chain!, index)),
    );
    store.lose(
      mayExpire
        ? fullDataName({ chain: chain!, index: lastFull!.index, recipients: [] }, "db")
        : world.random.pick(complete).name,
    );
    isExcused = () => mayExpire && !store.objects.has(manifestName(chain!, lastFull!.index));
  } else if (harm === "changed bytes") {
    if (verifyIntervalMs === 0) return;
    // The cluster is idle, so the object stays within the two newest snapshots and their log.
    cluster.corrupt(newest);
    limitMs = verifyIntervalMs + 2 * segmentIntervalMs;
  } else {
    store.onCreate = (name) => {
      if (!name.startsWith(`${chain}/`) || !name.endsWith(".seg")) return;
      store.onCreate = () => {};
      store.objects.clear();
    };
    cluster.write();
    limitMs *= 10;
  }
  for (const endMs = world.nowMs + limitMs + SLACK_MS; world.nowMs < endMs; await world.run(200)) {
    const status = backups.status();
    if (status.errors.damage !== undefined || status.chain !== chain || isExcused()) return;
  }
  assert.fail(`false ok: "${harm}" in ${chain} was not noticed within ${limitMs} ms`);
}
