import type { Session } from "@kvorum/feature-kit/command";
import type { Examination } from "@kvorum/offline";
import { backupSources } from "./backup-sources.ts";
import { logSource, storeSource } from "./intact-sources.ts";
import { partialSource } from "./partial-source.ts";
import { preview } from "./preview.ts";
import { bestSource, mayLoseWrites, type Source } from "./source.ts";

/**
 * Returns the states from which a repair can start, cheapest first.
 * @param stores - the member's intact stores, if they are not in Kvorum's format.
 */
export async function findSources(
  session: Session,
  found: Examination,
  stores: readonly (Source | null)[] = [storeSource(session, found)],
): Promise<Source[]> {
  const { store, log } = found;
  const sources = [...stores, logSource(log)].filter((source) => source !== null);
  sources.push(...(await backupSources(session, found)));
  const intact = bestSource(sources.filter(({ needsConsent }) => needsConsent === undefined));
  if (store === null) return sources;
  // The pages outside an intact commit can hold later revisions than the log does.
  const lastRevision = found.go?.database?.newest.lastRevision ?? 0;
  const isSuspect =
    store.corruption !== null || log.highest.index < store.applied.index || log.isTorn;
  const reached =
    intact && isSuspect && lastRevision > 0 ? await preview(session, intact, log) : null;
  const hasLater = lastRevision > (reached?.revision ?? Infinity);
  const isEnough = !store.corruption || (intact !== null && !mayLoseWrites(found, intact));
  if (isEnough && !hasLater) return sources;
  const partial = await partialSource(session, store, log, {
    intact,
    go: found.go?.database?.newest,
    hasLater,
  });
  return partial === null ? sources : [...sources, partial];
}
