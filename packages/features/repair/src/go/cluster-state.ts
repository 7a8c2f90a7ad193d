/**
 * The members and v2 keys of a Go member. Up to 3.5 they are in the `.snap` file, whose index is not that
 * of the database. They are therefore replayed on their own, and their entries are skipped in the store.
 */

import { promisify } from "node:util";
import { unreferencedTimers } from "@kvorum/base/system";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { replayMembership, UnsupportedEntry } from "@kvorum/member";
import type { GoFindings } from "@kvorum/offline";
import { raftpb } from "@kvorum/proto";
import { LmdbBackend, type LogSurvey } from "@kvorum/storage";
import {
  EMPTY_KEYSPACE,
  EntryParser,
  type KeyspaceImage,
  Members,
  type MembershipState,
  RequestField,
  writeKeyspaceImage,
} from "@kvorum/store";
import { reporter } from "../recover/long-work.ts";

export interface ClusterState {
  readonly index: number;
  readonly membership: MembershipState;
  readonly keyspace: KeyspaceImage;
}

const EMPTY_TREE = { members: [], removedIds: [], clusterVersion: null, keyspace: EMPTY_KEYSPACE };
const parser = new EntryParser();

export function changesClusterState({ Type, Data }: raftpb.Entry): boolean {
  if (Type !== raftpb.EntryType.EntryNormal) return true;
  if (!Data?.length) return false;
  parser.parse(Data);
  const { CLUSTER_VERSION_SET, CLUSTER_MEMBER_ATTR_SET } = RequestField;
  return (
    parser.isV2 || parser.field === CLUSTER_VERSION_SET || parser.field === CLUSTER_MEMBER_ATTR_SET
  );
}

/** Returns null if neither a `.snap` file nor the start of the log is readable. */
export function replayClusterState(
  session: Session,
  { snapshot }: GoFindings,
  log: LogSurvey,
): ClusterState | null {
  const origin = { index: 0, term: 0, tree: EMPTY_TREE };
  const [start] = [...(snapshot === null ? [] : [snapshot]), ...(log.startsEmpty ? [origin] : [])]
    .map(({ index, term, tree }) => ({ index, tree, last: log.reach({ index, term }).index }))
    .sort((a, b) => b.last - a.last);
  if (!start?.last) return null;
  const { index, tree, last } = start;
  function* entries() {
    const report = reporter(session, "replaying the members and v2 keys");
    for (const entry of log.entries(index + 1, last)) {
      report((entry.Index - index) / (last - index));
      yield entry;
    }
  }
  try {
    const { membership, keyspace } = replayMembership({
      start: { membership: tree, keyspace: tree.keyspace, confState: { voters: [], learners: [] } },
      entries: entries(),
      index: last,
      maxLearners: Number.POSITIVE_INFINITY,
    });
    return { index: last, membership, keyspace };
  } catch (error) {
    if (!(error instanceof UnsupportedEntry)) throw error;
    throw new CommandError(ExitCode.Error, `the WAL cannot be applied: ${error.message}`, error);
  }
}

/** Writes the state into a new store. The stored members stay if they are newer. */
export async function writeClusterState(
  directory: string,
  state: ClusterState | null,
  store: { readonly index: number; readonly clusterVersion: string | null },
): Promise<void> {
  // Failures are reported through `flush`.
  const backend = LmdbBackend.open({ directory, timers: unreferencedTimers, onFailure() {} });
  try {
    const members = new Members({ backend, maxLearners: Number.POSITIVE_INFINITY });
    if (state !== null) {
      if (state.index >= store.index || members.list.length === 0)
        members.replace(state.membership);
      writeKeyspaceImage(backend, state.keyspace);
    }
    if (store.clusterVersion !== null) members.setClusterVersion(store.clusterVersion);
    await promisify(backend.flush.bind(backend))();
  } finally {
    await backend.close();
  }
}
