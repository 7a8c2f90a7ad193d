import type { Session } from "@kvorum/feature-kit/command";
import type { Examination } from "@kvorum/offline";
import { backupSources } from "./backup-sources.ts";
import { logSource, storeSource } from "./intact-sources.ts";
import { partialSource } from "./partial-source.ts";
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
  if (!store?.corruption || (intact !== null && !mayLoseWrites(found, intact))) return sources;
  const partial = await partialSource(session, store, log, intact);
  return partial === null ? sources : [...sources, partial];
}
