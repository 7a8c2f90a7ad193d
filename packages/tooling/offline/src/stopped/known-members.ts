/** Reconstructs a damaged member's view of its cluster. If in doubt, it includes a member. */

import { raftpb } from "@kvorum/proto";
import { type LogSurvey, readSnapshotFile, SnapshotFiles } from "@kvorum/storage";
import {
  decodeConfChangeContext,
  decodeSnapshotTree,
  type Member,
  type MembershipState,
} from "@kvorum/store";
import type { StoppedFiles } from "./stopped-files.ts";
import type { StoreFacts } from "./store-facts.ts";

export interface KnownMembers {
  readonly list: readonly Member[];
  /** False if the cluster may have further members. */
  readonly isComplete: boolean;
}

interface Base extends Pick<MembershipState, "members" | "removedIds"> {
  readonly index: number;
}

export function knownMembers(
  files: StoppedFiles,
  store: StoreFacts | null,
  log: LogSurvey,
): KnownMembers {
  const saved = newestSnapshot(files);
  const isStoreCurrent =
    store?.isMembershipComplete === true && store.applied.index >= Math.max(1, saved.index);
  const base = isStoreCurrent ? { ...store.membership, index: store.applied.index } : saved;
  const members = new Map(
    [...(store?.membership.members ?? []), ...base.members].map((member) => [member.id, member]),
  );
  const removedIds = [...base.removedIds, ...(store?.membership.removedIds ?? [])];
  const { ConfChangeAddNode, ConfChangeRemoveNode } = raftpb.ConfChangeType;
  for (const { Index, Term, Data } of log.confChanges) {
    if (Index <= base.index) continue;
    const { type, nodeId, context } = raftpb.decodeConfChange(Data!);
    if (type === ConfChangeRemoveNode) {
      if (Index <= log.committedIndex && log.termAt(Index) === Term) removedIds.push(nodeId);
    } else if (context !== null) {
      const { member } = decodeConfChangeContext(context);
      const known = members.get(nodeId) ?? member;
      const peerUrls = [...new Set([...member.peerUrls, ...known.peerUrls])];
      members.set(nodeId, {
        ...known,
        peerUrls,
        isLearner: known.isLearner && type !== ConfChangeAddNode,
      });
    }
  }
  const isLogComplete =
    log.reach({ index: base.index, term: 0 }).index >= log.highest.index && log.metadata !== null;
  return {
    list: [...members.values()].filter(({ id }) => !removedIds.includes(id)),
    isComplete: members.size > 0 && (isStoreCurrent || isLogComplete),
  };
}

function newestSnapshot({ fileSystem, layout: { snapDirectory: directory } }: StoppedFiles): Base {
  const files = new SnapshotFiles({ fileSystem, directory });
  for (const name of fileSystem.status(directory) === null ? [] : files.list()) {
    const snapshot = readSnapshotFile(fileSystem, files.path(name));
    if (typeof snapshot === "string" || !snapshot.data?.length) continue;
    return { ...decodeSnapshotTree(snapshot.data), index: name.index };
  }
  return { members: [], removedIds: [], index: 0 };
}
