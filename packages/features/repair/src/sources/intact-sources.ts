/** The sources that reproduce a state from the member's own store or log. */

import type { Session } from "@kvorum/feature-kit/command";
import type { Examination, StoreRecords } from "@kvorum/offline";
import type { LogSurvey } from "@kvorum/storage";
import { copyStore } from "./copy-store.ts";
import type { Source } from "./source.ts";

const NO_RECORDS: StoreRecords = {
  *read() {
    yield* [];
    return { gaps: [], lostCount: 0, foundCount: 0 };
  },
};

export function storeSource(session: Session, { store, log }: Examination): Source | null {
  // A failed startup replaces a missing store with an empty one.
  if (!store?.intact || store.applied.index === 0) return null;
  const { applied, corruption, intact } = store;
  return {
    kind: "store",
    summary: `Keep the store${corruption === null ? "" : "'s last intact commit"}, at index ${applied.index}`,
    index: applied.index,
    reach: log.reach(applied),
    losses: [],
    read: (body) => body(store.records),
    write: (directory) => copyStore(session, intact, directory),
  };
}

export function logSource(log: LogSurvey): Source | null {
  if (!log.startsEmpty) return null;
  const reach = log.reach({ index: 0, term: 0 });
  if (reach.index === 0) return null;
  // The conversion creates the empty store.
  return {
    kind: "log",
    summary: "Rebuild the store from the start of the log",
    index: 0,
    reach,
    losses: [],
    read: (body) => body(NO_RECORDS),
    write: async () => {},
  };
}
