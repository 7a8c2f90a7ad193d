/** Rules about the disk, the network and the CPU. `tolerance` multiplies their thresholds. */

import type { Evidence, Values } from "../evidence/evidence.ts";
import {
  eachMember,
  increase,
  isContinuous,
  type Reached,
  type Report,
  type Rule,
  reached,
} from "./rule.ts";
import { clusterCommand, etcdctl, nameOf, names, percent, shellWord, timeText } from "./text.ts";

/**
 * The minimum number of samples for a finding. If there are fewer slow samples than this, they are
 * treated as outliers. A window with fewer samples in total is not used.
 */
const MIN_SAMPLES = 3;
/**
 * A member's first syncs create files, so a small number of samples is not representative of the
 * disk.
 */
const MIN_DISK_SAMPLES_SINCE_START = 30;
const DEFAULT_HEARTBEAT_MS = 100;

interface Percentile {
  readonly seconds: number;
  readonly text: string;
}

/** Cumulative counts by upper bound. */
function bucketsOf(values: Values, name: string, base: Values = {}): [number, number][] {
  return Object.entries(values)
    .filter(([key]) => key.startsWith(`${name}:`))
    .map(([key, count = 0]): [number, number] => [
      Number(key.slice(name.length + 1).replace("+Inf", "Infinity")),
      count - (base[key] ?? 0),
    ])
    .sort(([a], [b]) => a - b);
}

/**
 * Returns the 99th percentile in the window. If the window has too few samples, uses all samples
 * since the member started. The result is interpolated as in Prometheus, but is never determined by
 * fewer than MIN_SAMPLES samples.
 */
function percentile(member: Reached, name: string, minSinceStart = MIN_SAMPLES): Percentile | null {
  const recent = isContinuous(member) ? bucketsOf(member.after, name, member.before!) : [];
  const isRecent = (recent.at(-1)?.[1] ?? 0) >= MIN_SAMPLES;
  const buckets = isRecent ? recent : bucketsOf(member.after, name);
  const count = buckets.at(-1)?.[1] ?? 0;
  if (!isRecent && count < minSinceStart) return null;
  const rank = Math.min(0.99 * count, count - MIN_SAMPLES + 0.5);
  const index = buckets.findIndex(([, below]) => below >= rank);
  const [lower, before] = buckets[index - 1] ?? [0, 0];
  const [upper, through] = buckets[index]!;
  const share = (rank - before) / (through - before);
  const seconds = Number.isFinite(upper) ? lower + (upper - lower) * share : lower;
  const period = isRecent ? "in the window" : "since the member started";
  return { seconds, text: `${timeText(seconds)} (${count} samples ${period})` };
}

const FSYNC_LIMIT = { name: "fsync", what: "WAL fsync", warning: 0.01, critical: 0.5 };
const GO_COMMIT_LIMIT = { name: "commit", what: "store commit", warning: 0.025, critical: 0.25 };
/** Kvorum commits up to a second of writes together, and requests do not wait for the commit. */
const KVORUM_COMMIT_LIMIT = { ...GO_COMMIT_LIMIT, warning: 0.25, critical: 1 };

function diskLatencies({ tolerance }: Evidence, member: Reached) {
  const isKvorum = member.after["lastIndex"] !== undefined;
  return [FSYNC_LIMIT, isKvorum ? KVORUM_COMMIT_LIMIT : GO_COMMIT_LIMIT].flatMap((limit) => {
    const p99 = percentile(member, limit.name, MIN_DISK_SAMPLES_SINCE_START);
    if (p99 === null) return [];
    return {
      isSlow: p99.seconds > limit.warning * tolerance,
      isCritical: p99.seconds > limit.critical * tolerance,
      text: `p99 of ${limit.what} is ${p99.text}, and should be under ${timeText(limit.warning * tolerance)}.`,
    };
  });
}

function hasSlowDisk(evidence: Evidence, member: Reached): boolean {
  return diskLatencies(evidence, member).some(({ isSlow }) => isSlow);
}

/** The age of a sync at which a member reports that it is not ready. */
const STALLED_SECONDS = 5;

/** A sync that has not finished is missing from the histogram. */
function checkStall(report: Report, member: Reached): boolean {
  const seconds = member.after["syncAgeSeconds"] ?? 0;
  if (seconds < STALLED_SECONDS) return false;
  report.examined();
  report.find({
    severity: "critical",
    summary: `The disk of ${member.name} is stalled`,
    evidence: `A WAL sync has been running for ${timeText(seconds)}. The member does not count toward the quorum, even if it still serves clients.`,
    cause: "The volume is throttled, detached or failing.",
    advice:
      "Do not restart or remove any other member. If the disk does not recover, replace this member.",
    commands: ["iostat -x 1", "dmesg | tail"],
  });
  return true;
}

export const slowDisk: Rule = {
  id: "disk",
  title: "Disk latency",
  run(evidence, report) {
    for (const member of reached(evidence)) {
      if (checkStall(report, member)) continue;
      const latencies = diskLatencies(evidence, member);
      if (latencies.length === 0) report.skip(`${member.name}: too few samples`);
      else report.examined();
      const slow = latencies.filter(({ isSlow }) => isSlow);
      if (slow.length === 0) continue;
      report.find({
        severity: slow.some(({ isCritical }) => isCritical) ? "critical" : "warning",
        summary: `The disk of ${member.name} is slow`,
        evidence: slow.map(({ text }) => text).join(" "),
        cause:
          "The disk is shared with other work, is throttled, or is a network or spinning disk. A host without idle CPU has the same effect.",
        advice:
          "Find what else uses the disk. Give the member priority, or move its WAL to a dedicated SSD with --wal-dir.",
        commands: ["iostat -x 1", "ionice -c2 -n0 -p MEMBER_PID"],
      });
    }
  },
};

/** All members need the same interval, so it is 1.5 times the slowest link's round-trip time. */
function suggestedHeartbeatMs(evidence: Evidence): number {
  const members = reached(evidence);
  const seconds = members.flatMap((member) =>
    members.map(({ id }) => percentile(member, `rtt:${id}`)?.seconds ?? 0),
  );
  return Math.ceil(Math.max(...seconds) * 15) * 100;
}

/** Returns the command that replaces `member` as the leader, if it leads and a healthy voter exists. */
function moveLeaderCommand(evidence: Evidence, member: Reached): string | null {
  if (member.after["isLeader"] !== 1) return null;
  const successor = reached(evidence).find(
    (peer) =>
      peer.id !== member.id &&
      peer.clusterId === member.clusterId &&
      evidence.memberList?.some(({ id, isLearner }) => id === peer.id && !isLearner) &&
      member.after[`link:${peer.id}`] === 1 &&
      (peer.after["syncAgeSeconds"] ?? 0) < STALLED_SECONDS,
  );
  return successor === undefined
    ? null
    : etcdctl(member, `move-leader ${shellWord(successor.id!)}`);
}

const MOVE_LEADER_ADVICE =
  "It is the leader, so it delays every member's clients. Move the leadership first.";

interface SlowLink {
  readonly from: Reached;
  readonly to: Reached;
  readonly seconds: number;
  readonly text: string;
  readonly probe: string;
}

/** Reports the member's broken links, and returns its slow ones. */
function checkLinks(evidence: Evidence, report: Report, member: Reached): SlowLink[] {
  const slow: SlowLink[] = [];
  const heartbeatMs = member.after["setting:heartbeat-interval"] ?? DEFAULT_HEARTBEAT_MS;
  for (const peer of reached(evidence)) {
    const listed = evidence.memberList?.find(({ id }) => id === peer.id);
    if (listed === undefined || peer.id === member.id || peer.clusterId !== member.clusterId)
      continue;
    const link = `link:${listed.id}`;
    const isDown =
      isContinuous(member) && isContinuous(peer) && !member.before![link] && !member.after[link];
    const failures = increase(member, `sendFailures:${listed.id}`);
    const probe = `curl -sS -m 5 ${shellWord(`${listed.peerUrls[0]}/version`)}`;
    if (isDown || (failures >= MIN_SAMPLES * evidence.tolerance && isContinuous(peer))) {
      const isOneWay = peer.after[`link:${member.id}`] === 1;
      report.find({
        severity: "warning",
        summary: `${member.name} ${isDown ? "is not connected" : "fails to send messages"} to ${peer.name}`,
        evidence: `Both members respond. ${member.name} failed to send ${failures} messages in the window.${isDown && isOneWay ? ` ${peer.name} reports a connection, so the link works only one way.` : ""}`,
        cause: "A firewall, a wrong peer URL, a rejected peer certificate, or packet loss.",
        advice: `Check the peer URL from the host of ${member.name}, and the log of both members for TLS errors.`,
        commands: [probe],
      });
    }
    const rtt = percentile(member, `rtt:${listed.id}`);
    if (rtt === null || rtt.seconds * 1000 <= 0.8 * heartbeatMs * evidence.tolerance) continue;
    const text = `p99 of the round-trip time is ${rtt.text}, and the heartbeat interval is ${heartbeatMs} ms.`;
    slow.push({ from: member, to: peer, seconds: rtt.seconds, text, probe });
  }
  return slow;
}

function reportSlowLinks(evidence: Evidence, report: Report, links: readonly SlowLink[]): void {
  if (links.length === 0) return;
  const suggestedMs = suggestedHeartbeatMs(evidence);
  const restart = `etcd --heartbeat-interval=${suggestedMs} --election-timeout=${10 * suggestedMs} OTHER_FLAGS`;
  const advice = "If the distance is intended, restart every member with the same longer timeouts.";
  const ends = [...new Set(links.flatMap(({ from, to }) => [from, to]))];
  const member = ends.find((end) => links.every(({ from, to }) => from === end || to === end));
  // If only one pair is slow, either member can be the cause.
  if (member === undefined || ends.length === 2) {
    for (const { from, to, text, probe } of links) {
      report.find({
        severity: "warning",
        summary: `The network from ${from.name} to ${nameOf(evidence, to.id!)} is slow`,
        evidence: text,
        cause: "The members are far apart, or the link or one of the hosts is overloaded.",
        advice,
        commands: [probe, restart],
      });
    }
    return;
  }
  const { from, to, text, probe } = links.reduce((a, b) => (b.seconds > a.seconds ? b : a));
  const move = moveLeaderCommand(evidence, member);
  report.find({
    severity: "warning",
    summary: `The network of ${member.name} is slow`,
    evidence: `Only its links to ${names(ends.filter((end) => end !== member))} are slow. From ${from.name} to ${to.name}, ${text}`,
    cause: `${member.name} is far from the others, or its host or uplink is overloaded.`,
    advice:
      move === null
        ? `Check its host and uplink. ${advice}`
        : `${MOVE_LEADER_ADVICE} Then check its host and uplink.`,
    commands: move === null ? [probe, restart] : [move, probe],
  });
}

export const network: Rule = {
  id: "network",
  title: "Network between members",
  run(evidence, report) {
    const slow: SlowLink[] = [];
    eachMember(evidence, report, ["leaderChanges"], (member) => {
      slow.push(...checkLinks(evidence, report, member));
    });
    reportSlowLinks(evidence, report, slow);
    const members = reached(evidence);
    const changes = Math.max(0, ...members.map((member) => increase(member, "leaderChanges")));
    if (changes < 2 || members.some((member) => hasSlowDisk(evidence, member))) return;
    report.find({
      severity: "warning",
      summary: "The leader changes repeatedly",
      evidence: `There were ${changes} leader changes in ${timeText(evidence.windowSeconds)}, and the disks are fast.`,
      cause: "Heartbeats are lost or delayed on the network.",
      advice:
        "Look for packet loss between the members. If it cannot be fixed, raise --election-timeout on all of them.",
      commands: [
        clusterCommand(evidence, "endpoint status --cluster -w table"),
        "mtr --report PEER_HOST",
      ],
    });
  },
};

/** The share of the window that a member may spend waiting for a CPU. */
const MAX_STARVED_SHARE = 0.1;

/** Describes the signs that a member is starved of CPU, or returns null if there are none. */
function starvationOf(evidence: Evidence, member: Reached): string | null {
  const share = increase(member, "starvedSeconds") / evidence.windowSeconds;
  if (share > MAX_STARVED_SHARE * evidence.tolerance) {
    return `It waited for a CPU during ${percent(Math.min(1, share))} of the window.`;
  }
  const [late, slow] = [increase(member, "lateHeartbeats"), increase(member, "slowApplies")];
  if (late + slow < MIN_SAMPLES * evidence.tolerance || hasSlowDisk(evidence, member)) return null;
  return `It had ${late} late heartbeats and ${slow} slow applies in the window, and its disk is fast.`;
}

/** Advises --io-threads if sockets saturate the main thread while other cores are idle. */
function checkSocketLoad({ windowSeconds }: Evidence, report: Report, member: Reached): void {
  const { ioThreads, availableCpus = 0, descriptors = 0 } = member.after;
  const cores = (name: string): number => increase(member, name) / windowSeconds;
  const system = cores("mainSeconds:system");
  const busy = system + cores("mainSeconds:user");
  const idle = Math.min(cores("hostIdleSeconds"), availableCpus - cores("cpuSeconds"));
  // The threads serve only HTTP/2, so gRPC messages must account for the load.
  const messagesPerSecond =
    (increase(member, "calls") + increase(member, "events")) / windowSeconds;
  const isSaturated = busy >= 0.8 && system >= 0.15 * busy && messagesPerSecond >= 2000;
  if (ioThreads !== 0 || !isSaturated || descriptors < 100 || idle < 1.5) return;
  const count = Math.min(3, Math.round(idle));
  report.find({
    severity: "warning",
    summary: `Client connections saturate the main thread of ${member.name}`,
    evidence: `It was busy for ${percent(Math.min(1, busy))} of the window and spent ${percent(system / busy)} of that in system calls, while ${idle.toFixed(1)} cores were idle.`,
    cause: "Many connections send a few requests each, so most of the time goes to TCP and TLS.",
    advice: `Restart the member with --io-threads=${count}. That takes about 75 MB, and doubles the latency of a lone client.`,
    commands: [`etcd --io-threads=${count} FLAGS`],
  });
}

export const cpu: Rule = {
  id: "cpu",
  title: "CPU",
  run(evidence, report) {
    const starved = reached(evidence).filter((member) => starvationOf(evidence, member) !== null);
    eachMember(evidence, report, ["lateHeartbeats"], (member) => {
      checkSocketLoad(evidence, report, member);
      const starvation = starvationOf(evidence, member);
      if (starvation === null) return;
      const move = starved.length === 1 ? moveLeaderCommand(evidence, member) : null;
      const advice =
        "Remove the CPU limit or move the other work. Until then, raise the member's priority.";
      report.find({
        severity: "warning",
        summary: `${member.name} is starved of CPU`,
        evidence: starvation,
        cause:
          "Other processes use the host's CPUs, a container's CPU limit throttles the member, or its requests are expensive.",
        advice: move === null ? advice : `${MOVE_LEADER_ADVICE} ${advice}`,
        commands: [...(move === null ? [] : [move]), "top -o %CPU", "renice -n -10 -p MEMBER_PID"],
      });
    });
  },
};
