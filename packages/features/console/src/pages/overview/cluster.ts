/** The response of `GET /cluster`, and values derived from it. */

export interface MemberStatus {
  readonly version: string;
  /** Null for Go etcd, and for releases of Kvorum that do not report it. */
  readonly kvorumVersion: string | null;
  readonly leader: string | null;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  readonly quota: number | null;
  /** Null for a voter, and if the lag is unknown. */
  readonly learnerLagSeconds: number | null;
  /** Null if the member does not report it. */
  readonly isDiskStalled: boolean | null;
}

export interface Member {
  readonly id: string;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
  readonly reachable: boolean;
  readonly status: MemberStatus | null;
  readonly error: string | null;
}

export interface Alarm {
  readonly member: string;
  readonly alarm: string;
}

export interface Cluster {
  readonly cluster: string;
  /** The member that serves the console. */
  readonly member: string;
  readonly leader: string | null;
  readonly revision: number;
  readonly compactedAt: number;
  readonly members: readonly Member[];
  readonly alarms: readonly Alarm[];
}

export const nameOf = ({ name, id }: Member): string => name || id;

/**
 * Returns the names of the members that the alarms refer to. A corruption alarm has member ID 0 if
 * no majority of members has the same hash.
 */
export function namesOf({ members }: Cluster, alarms: readonly Alarm[]): string {
  const nameFor = ({ member }: Alarm) =>
    member === "0" ? "the whole cluster" : members.find(({ id }) => id === member)?.name || member;
  return alarms.map(nameFor).join(", ");
}

/** Converts a hexadecimal ID to the decimal format that the gateway's JSON uses. */
export const decimalId = (id: string): string => BigInt(`0x${id}`).toString();

export function isPeerUrl(url: string): boolean {
  const [, scheme, port] = /^(https?|unixs?):\/\/[^\s/]+:(\d+)$/.exec(url) ?? [];
  if (scheme === undefined) return false;
  // The host and port of a Unix socket are only a file name.
  return scheme.startsWith("unix") || (Number(port) >= 1 && Number(port) <= 65_535);
}

export const quorumOf = (voterCount: number): number => Math.floor(voterCount / 2) + 1;

export const isStalled = ({ status }: Member): boolean => status?.isDiskStalled === true;

/** A member with a stalled disk may serve clients, but does not count toward the quorum. */
export const isHealthy = (member: Member): boolean => member.reachable && !isStalled(member);

/**
 * Returns how many more voters can fail without losing quorum. Negative if the voters that pass
 * `isCounted` are already fewer than a quorum.
 */
export function failureTolerance(members: readonly Member[], isCounted = isHealthy): number {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return voters.filter(isCounted).length - quorumOf(voters.length);
}

/** Explains why the strict reconfiguration check has rejected the removal of the member `id`. */
export function explainRejectedRemoval(members: readonly Member[], id: string): string {
  const remaining = members.filter((member) => !member.isLearner && member.id !== id);
  if (remaining.length === 0) return "It is the only voter.";
  const needed = `The remaining voters need a quorum of ${quorumOf(remaining.length)}`;
  if (failureTolerance(remaining) >= 0)
    return `${needed}, and a voter counts only after it has been connected for 5 seconds. Try again shortly.`;
  return `${needed}, but ${faultsOf(remaining)}. Repair or remove the unhealthy voters first.`;
}

/** Explains why the strict reconfiguration check has rejected a new member. */
export function explainRejectedAddition(members: readonly Member[]): string {
  const faults = faultsOf(members.filter(({ isLearner }) => !isLearner));
  if (faults === "")
    return "A voter counts only after it has been connected for 5 seconds. Try again shortly.";
  return `All voters must be running, but ${faults}. Repair or remove the unhealthy voters first.`;
}

function faultsOf(members: readonly Member[]): string {
  return members
    .filter((member) => !isHealthy(member))
    .map((member) => {
      if (member.name === "") return `${member.id} has not started`;
      return `${member.name} ${member.reachable ? "has a stalled disk" : "is unreachable"}`;
    })
    .join(" and ");
}

/** Omits the members that have never started, which have no data. */
export const unreachableNames = ({ members }: Cluster): string =>
  members.flatMap(({ name, reachable }) => (reachable || name === "" ? [] : name)).join(", ");

export function healthOf({
  leader,
  alarms,
  members,
}: Cluster): readonly [title: string, tone: string] {
  if (leader === null) return ["No leader", "danger"];
  // A learner keeps reporting its last leader.
  if (failureTolerance(members) < 0) return ["No quorum", "danger"];
  if (alarms.length > 0) return ["Alarm", "danger"];
  const isComplete = members.every((member) => isHealthy(member) || member.isLearner);
  return isComplete ? ["Healthy", "success"] : ["Degraded", "warning"];
}

/** Returns the number of committed entries that a member has not applied yet. */
export function lagOf({ members }: Cluster, { appliedIndex }: MemberStatus): number {
  const committed = Math.max(...members.map(({ status }) => status?.committedIndex ?? 0));
  return Math.max(0, committed - appliedIndex);
}

export const NEARLY_FULL = 0.8;

export const quotaShare = ({ dbSize, quota }: MemberStatus): number => (quota ? dbSize / quota : 0);
