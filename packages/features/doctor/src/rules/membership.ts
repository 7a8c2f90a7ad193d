/**
 * Rules that check that the members belong to the same cluster and are consistent with each other.
 */

import { formatSize } from "@kvorum/base";
import {
  type DataDirectoryEvidence,
  type Evidence,
  isLoopback,
  type ListedMember,
  type MemberEvidence,
} from "../evidence/evidence.ts";
import { checkDialUrls } from "./peer-addresses.ts";
import { groupBy, type Report, type Rule, reached } from "./rule.ts";
import { findDifferentSettings } from "./shared-settings.ts";
import {
  clusterCommand,
  etcdctl,
  groupsText,
  nameOf,
  names,
  replaceCommand,
  shellWord,
  timeText,
} from "./text.ts";

const MAX_LEARNER_LAG = 10_000;
const MAX_LEARNER_LAG_SECONDS = 30;
const REJOIN = "Stop the member, move its data directory aside, and let it join again.";

function checkDataDirectory(
  evidence: Evidence,
  report: Report,
  directory: DataDirectoryEvidence,
): void {
  const { path, problem, clusterId, memberId } = directory;
  if (problem?.kind === "unreadable") {
    report.skip(`${path}: ${problem.message}`);
    return;
  }
  report.examined();
  const remedy = {
    severity: "critical",
    advice: REJOIN,
    commands: [replaceCommand("NAME")],
  } as const;
  const liveId = reached(evidence).find((member) => member.clusterId !== null)?.clusterId;
  if (problem?.kind === "outdated") {
    report.find({
      severity: "warning",
      summary: `The data in ${path} is outdated`,
      evidence: `The member exited because ${problem.message}.`,
      cause:
        "The host or its volume has returned to an earlier snapshot, or the disk ignores flushes.",
      advice: "Delete nothing: the repair command prints the plan that loses least.",
      commands: [`kvorum repair --data-dir=${shellWord(path)}`],
    });
  } else if (problem?.kind === "two-stores") {
    report.find({
      severity: "critical",
      summary: `${path} holds both a Kvorum store and a Go etcd database`,
      evidence: problem.message,
      cause: "Go etcd was started on the directory, or a database was copied into it.",
      advice: "Delete nothing. Move the older one away as shown, and start the member.",
      commands: [],
    });
  } else if (problem !== null) {
    const isEmpty = problem.kind === "empty";
    report.find({
      ...remedy,
      summary: isEmpty ? `${path} holds no member` : `The data in ${path} is damaged`,
      evidence: `${problem.message}.`,
      cause: isEmpty
        ? "The directory was wiped, its volume is not mounted, or the path or --wal-dir is wrong. A member cannot restart under its old ID without its data."
        : "The disk corrupted a file or lost writes, a file was replaced with an older copy, or --wal-dir is wrong.",
      advice: `${isEmpty ? "Check the mount" : "Start the member"}. If that does not help, delete nothing: the repair command prints the plan that loses least.`,
      commands: [
        `kvorum repair --data-dir=${shellWord(path)}`,
        ...(isEmpty ? remedy.commands : []),
      ],
    });
  } else if (liveId && liveId !== clusterId) {
    report.find({
      ...remedy,
      summary: `${path} belongs to another cluster`,
      evidence: `Its cluster ID is ${clusterId}, but the endpoints report ${liveId}.`,
      cause: "The directory is left over from an earlier cluster, or from before a restore.",
    });
  } else if (evidence.memberList?.every(({ id }) => id !== memberId)) {
    report.find({
      ...remedy,
      summary: `${path} belongs to a removed member`,
      evidence: `Its member ID ${memberId} is not in the member list.`,
      cause: "A removed member can never rejoin with its old data.",
      commands: ["etcd --join=CLIENT_URL --data-dir=EMPTY_DIRECTORY OTHER_FLAGS"],
    });
  }
}

/**
 * Returns the members that neither list, nor are listed by, some other member. If one of two members has
 * only missed a membership change, the other or itself is still in one of their lists.
 */
function splitMembers(evidence: Evidence): MemberEvidence[] {
  const lists = (a: MemberEvidence, b: MemberEvidence) => a.members?.some(({ id }) => id === b.id);
  // A gRPC proxy reports a member's ID, but lists only proxies.
  const members = reached(evidence).filter((member) => lists(member, member));
  return members.filter((a) => members.some((b) => a.id !== b.id && !lists(a, b) && !lists(b, a)));
}

function checkSplit(evidence: Evidence, report: Report): void {
  const members = splitMembers(evidence);
  if (members.length === 0) return;
  const lists = groupBy(
    members,
    (member) =>
      `[${member
        .members!.map(({ id }) => id)
        .sort()
        .join(" ")}]`,
  );
  report.find({
    severity: "critical",
    summary: "Several clusters have the same cluster ID",
    evidence: `The member list is ${groupsText(lists)}.`,
    cause:
      "More than one member was repaired, recovered or started with --force-new-cluster, or old members have started again. Clients see different data depending on the endpoint.",
    advice:
      "Keep clients away, and choose one cluster. Save any data that was written to the others, move their data directories aside, and let them join it.",
    commands: ["etcd --join=CLIENT_URL --data-dir=EMPTY_DIRECTORY OTHER_FLAGS"],
  });
}

export const identity: Rule = {
  id: "identity",
  title: "Cluster and member IDs",
  run(evidence, report) {
    const members = reached(evidence);
    const clusters = groupBy(members, ({ clusterId }) => clusterId);
    if (clusters.size > 0) report.examined();
    const strangers = members.filter(
      ({ id, expectedId }) => id !== null && expectedId !== null && id !== expectedId,
    );
    if (clusters.size > 1) {
      const [smallest, next] = [...clusters.values()].sort((a, b) => a.length - b.length);
      const stray = smallest!.length < next!.length ? smallest![0]!.name : "NAME";
      report.find({
        severity: "critical",
        summary: "The endpoints belong to different clusters",
        evidence: `The cluster ID is ${groupsText(clusters)}.`,
        cause:
          "A member started with a wiped or stale data directory and formed a separate cluster, or --endpoints mixes clusters. Clients see different data depending on the endpoint.",
        advice: `Save any data that was written to the stray member. ${REJOIN}`,
        commands: [replaceCommand(stray)],
      });
      return;
    }
    checkSplit(evidence, report);
    for (const member of strangers) {
      report.find({
        severity: "critical",
        summary: `Another member responds at the URL of ${member.name}`,
        evidence: `${member.endpoint} is advertised by ${member.expectedId}, but ${member.id} responds.`,
        cause:
          "Two members advertise the same URL, the URL is a load balancer, or a member has another member's data directory.",
        advice: "Give each member its own --advertise-client-urls and --data-dir.",
        commands: [etcdctl(member, "member list -w table")],
      });
    }
    if (evidence.dataDirectory !== null)
      checkDataDirectory(evidence, report, evidence.dataDirectory);
  },
};

function checkList(evidence: Evidence, report: Report, list: readonly ListedMember[]): void {
  const voters = list.filter(({ isLearner }) => !isLearner);
  const unstarted = list.filter(({ name }) => name === "");
  for (const { id, peerUrls, isLearner } of unstarted) {
    report.find({
      severity: "warning",
      summary: `The ${isLearner ? "learner" : "voter"} ${id} was added but has never started`,
      evidence: `Its peer URL is ${peerUrls.join(", ")}.`,
      cause: isLearner
        ? "A join was abandoned, which can block the next one."
        : "It counts toward the quorum, so the cluster tolerates fewer failures.",
      advice: "Start it, or remove it.",
      commands: [clusterCommand(evidence, `member remove ${id}`)],
    });
  }
  // A restore names every member, but only the member itself publishes its client URLs.
  for (const { name, clientUrls } of voters) {
    if (name === "" || clientUrls.length > 0) continue;
    report.find({
      severity: "warning",
      summary: `The voter ${name} has not joined the restored cluster`,
      evidence: "It has published no client URL.",
      cause: "It counts toward the quorum, so the cluster tolerates fewer failures.",
      advice: "Finish the restore on its host. If it already runs, read its log, and replace it.",
      commands: [replaceCommand(name)],
    });
  }
  if (voters.length % 2 === 0 && unstarted.length === 0) {
    report.find({
      severity: "warning",
      summary: "The number of voters is even",
      evidence: `${voters.length} voters tolerate ${voters.length / 2 - 1} failures, like ${voters.length - 1}.`,
      cause: "A membership change was not finished.",
      advice: "Add a member, or remove one.",
      commands: [
        "etcd --join=CLIENT_URL OTHER_FLAGS",
        clusterCommand(evidence, "member remove MEMBER_ID"),
      ],
    });
  }
  const isSpread = list.some(({ peerUrls }) => !peerUrls.every(isLoopback));
  for (const { id, name, peerUrls, clientUrls } of isSpread && list.length > 1 ? list : []) {
    const isPeer = peerUrls.every(isLoopback);
    if (!isPeer && (clientUrls.length === 0 || !clientUrls.every(isLoopback))) continue;
    report.find({
      severity: "warning",
      summary: `${name || id} advertises a loopback address`,
      evidence: `Its ${isPeer ? "peer" : "client"} URL is ${(isPeer ? peerUrls : clientUrls).join(", ")}, but other members use network addresses.`,
      cause: "It was started with the default URLs, which other hosts cannot reach.",
      advice: "Advertise an address that the other hosts can reach.",
      commands: [
        isPeer
          ? clusterCommand(evidence, `member update ${id} --peer-urls=PEER_URL`)
          : "etcd --advertise-client-urls=CLIENT_URL OTHER_FLAGS",
      ],
    });
  }
}

/** Go learners do not measure their lag in time, so entries are counted too. */
function checkLearners(evidence: Evidence, report: Report): void {
  const members = reached(evidence);
  const committed = Math.max(0, ...members.map(({ before }) => before?.["committedIndex"] ?? 0));
  for (const member of members) {
    const isListed = evidence.memberList?.some(
      ({ id, isLearner }) => isLearner && id === member.id,
    );
    const entries = committed - (member.after["appliedIndex"] ?? committed);
    const seconds = member.after["learnerLagSeconds"] ?? 0;
    const isUnknown = member.after["isLearnerLagUnknown"] === 1;
    const isStale = isUnknown || seconds > MAX_LEARNER_LAG_SECONDS;
    const period = isUnknown ? "since before it started" : `of the last ${timeText(seconds)}`;
    if (!isStale && !(isListed && entries > MAX_LEARNER_LAG)) continue;
    report.find({
      severity: "warning",
      summary: `The learner ${member.name} lags behind`,
      evidence: isStale
        ? `It may lack the writes ${period}, which a recovery from it would lose.`
        : `It has not applied ${entries} entries that were committed before the window.`,
      cause:
        "It is still catching up, it cannot reach a leader, or its disk or network is too slow.",
      advice: "Do not promote it yet. Check its link to the voters, and its disk.",
      commands: [etcdctl(member, "endpoint status -w table")],
    });
  }
}

export const membership: Rule = {
  id: "membership",
  title: "Membership",
  run(evidence, report) {
    checkLearners(evidence, report);
    if (evidence.memberList === null) {
      report.skip("the member list is not available");
      const proxy = evidence.members.find(({ isProxy }) => isProxy);
      if (proxy === undefined) return;
      report.find({
        severity: "warning",
        summary: "A gRPC proxy hides the members",
        evidence: `${proxy.endpoint} lists proxies instead of members.`,
        cause: "Doctor sees only the member that serves each request, so it can miss a failed one.",
        advice: "Pass the members' client URLs.",
        commands: ["kvorum doctor --endpoints=CLIENT_URL"],
      });
      return;
    }
    report.examined();
    checkList(evidence, report, evidence.memberList);
    checkDialUrls(evidence, report, evidence.memberList);
    const members = reached(evidence);
    const lists = groupBy(
      members,
      (member) =>
        member.members &&
        `[${member.members
          .map(({ id }) => id)
          .sort()
          .join(" ")}]`,
    );
    const isOneCluster =
      groupBy(members, ({ clusterId }) => clusterId).size === 1 &&
      splitMembers(evidence).length === 0;
    if (lists.size > 1 && isOneCluster) {
      report.find({
        severity: "warning",
        summary: "The members have different member lists",
        evidence: `The list is ${groupsText(lists)}.`,
        cause: "A member missed a membership change, or was restarted with --force-new-cluster.",
        advice:
          "Run this command again. If the difference remains, replace the member that is in the minority.",
        commands: [replaceCommand("NAME")],
      });
    }
    if (groupBy(members, ({ version }) => version?.split(".", 2).join(".")).size > 1) {
      report.find({
        severity: "warning",
        summary: "The members run different versions",
        evidence: `The version is ${groupsText(groupBy(members, ({ version }) => version))}.`,
        cause:
          "An upgrade or a migration was not finished. The cluster uses only the features of the oldest version.",
        advice: "Upgrade the remaining members, one at a time.",
        commands: [clusterCommand(evidence, "endpoint status --cluster -w table")],
      });
    }
    const quotas = groupBy(members, ({ after }) => after["quotaBytes"]?.toString());
    if (quotas.size > 1) {
      const largest = Math.max(...[...quotas.keys()].map(Number));
      report.find({
        severity: "warning",
        summary: "The members have different quotas",
        evidence: `The quota in bytes is ${groupsText(quotas)}.`,
        cause: "The member with the smallest quota stops writes for the whole cluster.",
        advice: `Restart the members with the same quota, such as ${formatSize(largest)}.`,
        commands: [`etcd --quota-backend-bytes=${largest} OTHER_FLAGS`],
      });
    }
  },
};

export const consistency: Rule = {
  id: "consistency",
  title: "Data consistency",
  run(evidence, report) {
    const remedy = {
      severity: "critical",
      cause:
        "A disk or memory fault, a data directory that was restored or edited alone, or a bug.",
    } as const;
    const corrupt = (evidence.alarms ?? []).filter(({ alarm }) => alarm === "CORRUPT");
    for (const { memberId } of corrupt) {
      const name = nameOf(evidence, memberId);
      report.find({
        ...remedy,
        summary: "The cluster has detected corruption",
        evidence: `The CORRUPT alarm is raised for ${memberId === "0" ? "the whole cluster" : name}.`,
        advice: "Compare the hashes, replace the member that differs, and then disarm the alarm.",
        commands: [
          "kvorum doctor --deep",
          replaceCommand(memberId === "0" ? "NAME" : name),
          clusterCommand(evidence, "alarm disarm"),
        ],
      });
    }
    for (const { name, after } of evidence.members) {
      if (after?.["hasDivergedStore"] !== 1) continue;
      report.find({
        severity: "critical",
        summary: `${name} had other keys than the cluster`,
        evidence:
          "It kept its former store as member/diverged-store.mdb when a snapshot replaced it.",
        cause: "Only some members were restored, or a majority lost its data and started empty.",
        advice:
          "That file may be the only copy of those keys. Restore the cluster from it like a snapshot, or delete it if you do not need them.",
        commands: ["etcdutl snapshot status DATA_DIR/member/diverged-store.mdb"],
      });
    }
    const comparable = groupBy(
      evidence.members,
      ({ hash, clusterId }) => hash && `${clusterId} ${hash.revision} ${hash.compactRevision}`,
    );
    const groups = [...comparable.values()].filter((members) => members.length > 1);
    if (groups.length > 0) report.examined();
    else
      report.skip(
        `${evidence.alarms === null ? "alarms are not available, and " : ""}hashes were not compared (that needs --deep and two members)`,
      );
    for (const members of groups) {
      const hashes = groupBy(members, ({ hash }) => String(hash!.hash));
      if (hashes.size === 1) continue;
      const minority = [...hashes.values()]
        .filter((group) => group.length < members.length / 2)
        .flat();
      report.find({
        ...remedy,
        summary: `The data of ${minority.length > 0 ? names(minority) : "the members"} differs`,
        evidence: `HashKV at revision ${members[0]!.hash!.revision} is ${groupsText(hashes)}.`,
        advice:
          "Save a snapshot of each member. Then replace the members that differ from the majority.",
        commands: [
          ...members.map((member) =>
            etcdctl(member, `snapshot save ${shellWord(`${member.id}.db`)}`),
          ),
          replaceCommand(minority[0]?.name ?? "NAME"),
        ],
      });
    }
  },
};

export const settings: Rule = {
  id: "settings",
  title: "Settings",
  run(evidence, report) {
    findDifferentSettings(evidence, report);
    const members = reached(evidence);
    const known = members.filter(({ after }) =>
      Object.keys(after).some((name) => name.startsWith("setting:")),
    );
    if (known.length < 2) {
      report.skip("fewer than two members report their settings");
      return;
    }
    report.examined();
    for (const flag of [
      "heartbeat-interval",
      "election-timeout",
      "max-request-bytes",
      "max-txn-ops",
      "auto-compaction",
    ]) {
      const values = groupBy(members, ({ after }) => after[`setting:${flag}`]?.toString());
      if (values.size < 2) continue;
      const isSwitch = flag === "auto-compaction";
      const name = isSwitch ? "--auto-compaction-retention" : `--${flag}`;
      report.find({
        severity: "warning",
        summary: `${name} differs between the members`,
        evidence: isSwitch
          ? `It is set only on ${names(values.get("1") ?? [])}.`
          : `It is ${groupsText(values)}.`,
        cause:
          "The cluster behaves differently depending on which member leads or serves a request.",
        advice: "Restart the members with the same value, one at a time.",
        commands: [`etcd ${name}=VALUE OTHER_FLAGS`],
      });
    }
  },
};
