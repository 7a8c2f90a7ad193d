/** Adds to the chosen source what only the data of a Go member needs. */

import type { Session } from "@kvorum/feature-kit/command";
import { type GoFindings, Release } from "@kvorum/offline";
import type { LogSurvey } from "@kvorum/storage";
import { runWork } from "../recover/long-work.ts";
import type { Source } from "../sources/source.ts";
import { ApplyDifferences } from "./apply-differences.ts";
import { changesClusterState, replayClusterState, writeClusterState } from "./cluster-state.ts";

const NO_CHECKSUMS =
  "bbolt's records have no checksums, so a changed value is detected only if the WAL has the write, and not always then.";

/** The release that wrote the data, or null if no file records it. */
export const releaseOf = ({ clusterVersion }: GoFindings): Release | null =>
  clusterVersion === null ? null : Release.ofClusterVersion(clusterVersion);

export async function completeGoSource(
  session: Session,
  go: GoFindings,
  log: LogSurvey,
  source: Source,
): Promise<Source> {
  const { index, reach } = source;
  const differences = new ApplyDifferences(releaseOf(go)?.minor ?? null);
  const skipped = new Set(source.skipped);
  function* scan() {
    for (const entry of log.entries(index + 1, reach.index)) {
      differences.add(entry);
      if (changesClusterState(entry)) skipped.add(entry.Index);
      yield (entry.Index - index) / (reach.index - index);
    }
  }
  await runWork(session, "checking the entries", scan());
  const found = differences.describe();
  const agreement =
    found.length === 0
      ? ["Kvorum applies the log. It has no entry that Go etcd is known to apply differently."]
      : [...found, 'See "When members can disagree" on the migration page of the manual.'];
  const caveats = [
    ...(source.caveats ?? []),
    ...(source.kind === "log" ? [] : [NO_CHECKSUMS]),
    ...(reach.index > index ? agreement : []),
  ];
  // The log from its start, Kvorum's backups and a whole database of 3.6 or later hold all of the state.
  const isSelfContained =
    source.kind === "log" ||
    source.hasV2Store === true ||
    (!go.hasV2Store && source.kind !== "readable-records");
  const state = isSelfContained && !go.hasV2Store ? null : replayClusterState(session, go, log);
  const lacksV2Keys =
    !go.hasV2Store ||
    (state?.keyspace.nodes.length === 0 &&
      (state.index >= reach.index || go.snapshot !== null) &&
      !source.hasV2Store);
  if (isSelfContained) return { ...source, caveats, lacksV2Keys };

  const lost =
    state === null
      ? "All v2 keys and v2 users, if there were any, because no .snap file is readable."
      : `Any changes to v2 keys and v2 users after index ${state.index}.`;
  const losesV2 = !lacksV2Keys && (state?.index ?? 0) < reach.index;
  return {
    ...source,
    caveats,
    losses: losesV2 ? [...source.losses, lost] : source.losses,
    skipped,
    lacksV2Keys,
    async write(directory) {
      await source.write(directory);
      await writeClusterState(directory, state, { index, clusterVersion: go.clusterVersion });
    },
  };
}
