/** Decides whether a cluster may be recovered from a survivor, given the state of its peers. */

import { releaseRejection, SERVER_VERSION, type Survivor } from "@kvorum/member";

/** The last entry of a log. */
export type LogEnd = Survivor["last"];

export interface PeerState {
  /** The member's name, or its ID if it has none. */
  readonly name: string;
  readonly isLearner: boolean;
  /** `unknown` means that something listens at the peer URL, but did not respond as a member. */
  readonly state: "has a quorum" | "running" | "unreachable" | "unknown";
  /** Null unless the member reports it. */
  readonly last: LogEnd | null;
  readonly error: string | null;
}

/** Positive if `a` is more advanced by Raft's rule, and so holds every committed entry of `b`. */
export const compareLogs = (a: LogEnd, b: LogEnd): number => a.term - b.term || a.index - b.index;

export const QUORUM_EXISTS =
  "so the cluster needs no recovery, which would stop all its other members";

export const EXAMINE_ON_HOST = "stop it and run 'kvorum recover --data-dir DIRECTORY' on its host";

/** Returns why a startup would reject the cluster version, or null. */
export function versionObjection(clusterVersion: string | null): string | null {
  if (releaseRejection({ ownServer: SERVER_VERSION, clusterVersion }) === null) return null;
  return `the cluster version is ${clusterVersion}, but this release implements etcd ${SERVER_VERSION} and cannot start on this data; use the release that the member ran`;
}

/** Returns why the recovery must not proceed, or null if it may. */
export function objectionTo(survivor: Survivor, peers: readonly PeerState[]): string | null {
  const tooNew = versionObjection(survivor.clusterVersion);
  if (tooNew !== null) return tooNew;
  const local = survivor.members.find(({ id }) => id === survivor.memberId);
  if (local === undefined) {
    return "this member was removed from its cluster, or has never caught up; use another survivor or a backup";
  }
  const confirming = peers.find(({ state }) => state === "has a quorum");
  if (confirming !== undefined) return `${confirming.name} confirms a quorum, ${QUORUM_EXISTS}`;

  // An election may be in progress, and etcd 3.4 cannot be asked to confirm a quorum.
  const votersCount = survivor.members.filter(({ isLearner }) => !isLearner).length;
  const available = [local, ...peers.filter(({ state }) => state === "running")];
  const availableCount = available.filter(({ isLearner }) => !isLearner).length;
  if (2 * availableCount > votersCount) {
    return `${availableCount} of ${votersCount} voters survive, which is a quorum; start this member again, and check the network if no leader is elected`;
  }

  const unknown = peers.find(({ state }) => state === "unknown");
  if (unknown !== undefined) {
    return `${unknown.name} may be running (${unknown.error}); check --peer-cert-file and --peer-key-file, or pass --assume-lost with its name if it is lost`;
  }
  const ahead = peers.find(({ last }) => last !== null && compareLogs(last, survivor.last) > 0);
  if (ahead !== undefined) {
    return `${ahead.name} has a newer log; recover from that member, or stop it to discard its extra entries`;
  }
  // Go etcd and earlier releases do not report the end of their log.
  const uncompared = peers.find(({ state, last }) => state === "running" && last === null);
  if (uncompared === undefined) return null;
  return `${uncompared.name} is running and may have a newer log; to compare it, ${EXAMINE_ON_HOST}`;
}
