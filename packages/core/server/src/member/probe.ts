/** Exposes a member's state to the health, version and debug HTTP endpoints. */

import { etcdserverpb } from "@kvorum/proto";
import { roleNames } from "@kvorum/raft";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { AlarmKind, MemberProbe, RaftProgress, RaftStatus } from "../http/member-probe.ts";

const alarmKinds: { readonly [alarm: number]: AlarmKind } = {
  [etcdserverpb.AlarmType.NOSPACE]: "NOSPACE",
  [etcdserverpb.AlarmType.CORRUPT]: "CORRUPT",
};

export function memberProbe(member: GrpcMember): MemberProbe {
  const { store } = member;
  // The probe can read any key, even one that does not exist.
  const request = {
    ...etcdserverpb.createRangeRequest(),
    key: new Uint8Array([0]),
    limit: 1,
    keysOnly: true,
  };
  return {
    serverVersion: member.replica.versions.server,
    clusterVersion: () => member.replica.versions.cluster,
    storageVersion: () => member.replica.versions.storage || null,
    alarms: () => store.alarms.list(0).map(({ alarm }) => alarmKinds[alarm] ?? "UNKNOWN"),
    hasLeader: () => member.replica.leadership.expectsLeader,
    // A joining member does not know its role until it has applied the entry that added it.
    isLearner: () =>
      member.replica.leadership.isLearner || store.members.get(member.id) === undefined,
    isDiskStalled: () => member.replica.isDiskStalled,
    isAuthEnabled: () => store.auth.isEnabled,
    read: (consistency) =>
      new Promise((resolve, reject) => {
        const read = (): void => {
          store.range(request);
          resolve();
        };
        if (consistency === "serializable" || member.replica.reads.canReadNow) {
          read();
          return;
        }
        member.afterReadIndex((error) => {
          if (error === null) read();
          else reject(error);
        });
      }),
    raftStatus: () => raftStatus(member),
  };
}

function raftStatus(member: GrpcMember): RaftStatus {
  const { hardState, softState, applied, leadTransferee, progress } = member.replica.raftStatus();
  const progressNames = {
    probe: "StateProbe",
    replicate: "StateReplicate",
    snapshot: "StateSnapshot",
  };
  return {
    id: member.id,
    term: hardState.term,
    vote: hardState.vote,
    commit: hardState.commit,
    lead: softState.lead,
    raftState: roleNames[softState.role] as RaftStatus["raftState"],
    applied,
    leadTransferee,
    progress: new Map(
      progress.map(({ id, match, next, state }) => [
        id,
        { match, next, state: progressNames[state] as RaftProgress["state"] },
      ]),
    ),
  };
}
