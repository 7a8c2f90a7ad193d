/** Collects evidence from a cluster through its client ports. It works with Go members too. */

import type { Session } from "@kvorum/feature-kit/command";
import { pause } from "@kvorum/transport";
import { readCallers } from "../../evidence/callers.ts";
import type { Evidence, MemberEvidence } from "../../evidence/evidence.ts";
import { readComparedSettings } from "../../evidence/settings.ts";
import { sampleWrites } from "../../evidence/write-sample.ts";
import { collectMigration } from "./collect-migration.ts";
import { collectUpgrade } from "./collect-upgrade.ts";
import { type DeniedRange, readDenials } from "./denials.ts";
import type { MemberProbe } from "./member-probe.ts";
import { describeMembers, findMembers, type Target } from "./members.ts";
import { unstoredRevocations } from "./revocations.ts";

const HASH_TIMEOUT_MS = 10 * 60_000;

export type ClusterEvidence = Omit<Evidence, "tolerance" | "memoryLimitBytes" | "dataDirectory">;

export async function collect(session: Session): Promise<{
  evidence: ClusterEvidence;
  metrics: Record<string, string | null>;
  denials: DeniedRange[];
}> {
  const { flags, progress } = session;
  const found = await findMembers(session, flags.bool("cluster"));
  const { targets, firstList } = found;
  const live = targets.filter(({ reading }) => reading.values !== null);

  // The earlier readings were taken at different times, so take new readings at the start of the
  // window.
  const startedMs = performance.now();
  const before = new Map(
    await Promise.all(live.map(async ({ probe }) => [probe, await probe.read()] as const)),
  );
  const isVoter = ({ reading }: Target) =>
    !firstList?.some(({ id, isLearner }) => isLearner && id === reading.id);
  const serving = live.find(
    (one) => isVoter(one) && one.reading.error === null && one.reading.values!["hasLeader"] === 1,
  );
  const writes = live.length === 0 ? "no member responds" : await observe(session, serving?.probe);
  const windowSeconds = (performance.now() - startedMs) / 1000;
  const after = await Promise.all(
    targets.map(({ probe, reading }) => (before.has(probe) ? probe.read() : reading)),
  );

  progress.show("Reading certificates");
  const revisions = after.flatMap(({ values }) => values?.["revision"] ?? []);
  const comparesHashes = flags.bool("deep") || flags.bool("upgrade");
  const cluster = await describeMembers(
    session,
    found,
    after,
    async (probe, { error, values }) => ({
      before: before.get(probe)?.values ?? null,
      callers: error === null ? await readCallers(probe.etcd.client) : undefined,
      settings: error === null ? await readComparedSettings(probe.etcd.client) : undefined,
      hash: comparesHashes && values !== null ? await hashOf(probe, Math.min(...revisions)) : null,
    }),
  );
  const evidence = {
    ...cluster,
    windowSeconds,
    writes,
    unstoredRevocations: await unstoredRevocations(session, serving?.probe),
    upgrade: flags.bool("upgrade")
      ? await collectUpgrade(live.map(({ probe }) => probe))
      : undefined,
    migration: flags.bool("migration")
      ? await collectMigration(
          live.map(({ probe }) => probe),
          serving?.probe,
          progress,
        )
      : undefined,
  };
  return {
    evidence,
    denials: await readDenials(
      targets.filter((_, at) => after[at]!.error === null).map(({ probe }) => probe),
    ),
    metrics: Object.fromEntries(targets.map(({ probe }) => [probe.endpoint, probe.metricsPage])),
  };
}

/** Samples the writes until the window has elapsed. */
async function observe(
  session: Session,
  probe: MemberProbe | undefined,
): Promise<Evidence["writes"]> {
  const { flags, progress, signal } = session;
  const windowMs = flags.durationMs("window");
  const sampling = new AbortController();
  const writes =
    probe === undefined
      ? "no member serves requests"
      : sampleWrites(probe.etcd.client, sampling.signal);
  progress.begin("Observing the cluster", windowMs);
  const startedMs = performance.now();
  for (
    let elapsedMs = 0;
    elapsedMs < windowMs && !signal.aborted;
    elapsedMs = performance.now() - startedMs
  ) {
    progress.at(elapsedMs);
    await pause(Math.min(200, windowMs - elapsedMs), signal);
  }
  sampling.abort();
  signal.throwIfAborted();
  return await writes;
}

async function hashOf(probe: MemberProbe, revision: number): Promise<MemberEvidence["hash"]> {
  const response = await probe.attempt((etcd) =>
    etcd.raw.maintenance.hashKv({ revision }, { timeoutMs: HASH_TIMEOUT_MS }),
  );
  return response && { revision, compactRevision: response.compactRevision, hash: response.hash };
}
