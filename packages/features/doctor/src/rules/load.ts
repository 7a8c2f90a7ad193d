/** Rules about how clients use the cluster. */

import { formatSize } from "@kvorum/base";
import type { Evidence } from "../evidence/evidence.ts";
import {
  eachMember,
  increase,
  isContinuous,
  type Reached,
  type Report,
  type Rule,
  reached,
} from "./rule.ts";
import { clusterCommand, percent, timeText } from "./text.ts";

const LARGE_RESPONSE_BYTES = 1_000_000;
const FIND_CLIENTS = "ss -tn state established 'sport = :CLIENT_PORT'";

function checkReads(report: Report, member: Reached): void {
  const reads = ["Range", "RangeStream", "Txn"].reduce(
    (sum, name) => sum + increase(member, `calls:${name}`),
    0,
  );
  // The metric also counts snapshots and watch events.
  if (reads < 3 || increase(member, "calls:Snapshot") > 0) return;
  const putBytes = (member.after["putBytes"] ?? 0) / Math.max(1, member.after["puts"] ?? 0);
  const recentPutBytes = increase(member, "putBytes") / Math.max(1, increase(member, "puts"));
  // An event may carry the previous value as well.
  const eventBytes = increase(member, "events") * (2 * Math.max(putBytes, recentPutBytes) + 100);
  const average = (increase(member, "sentBytes") - eventBytes) / reads;
  if (average < LARGE_RESPONSE_BYTES) return;
  report.find({
    severity: "warning",
    summary: `Clients read very large ranges from ${member.name}`,
    evidence: `${reads} reads returned about ${formatSize(Math.round(average))} each.`,
    cause:
      "A client lists many keys without a limit, probably in a polling loop. This uses memory and delays other requests.",
    advice:
      "Make the client read in pages, or read once and then watch. An audit policy that logs reads identifies it.",
    commands: ["kvorum usage", FIND_CLIENTS],
  });
}

function checkMemory(evidence: Evidence, report: Report, member: Reached): void {
  const limit = evidence.memoryLimitBytes ?? Number.POSITIVE_INFINITY;
  if (evidence.memoryLimitBytes !== null && member.after["residentBytes"] === undefined)
    report.skip(`${member.name}: its resident memory is not available`);
  const resident = member.after["residentBytes"] ?? 0;
  const rejections = increase(member, "heapRejections");
  if (rejections === 0 && resident <= 0.9 * limit) return;
  report.find({
    severity: rejections > 0 ? "critical" : "warning",
    summary: `${member.name} is running out of memory`,
    evidence:
      rejections > 0
        ? `It rejected ${rejections} requests in the window because its heap is nearly full.`
        : `Its resident memory is ${formatSize(resident)}, which is ${percent(resident / limit)} of the limit.`,
    cause:
      "Large reads, many watchers or leases, or a store that is too large for the memory limit.",
    advice: "Raise the memory limit, or reduce that load.",
    commands: ["kvorum usage", "systemctl set-property etcd MemoryMax=SIZE"],
  });
}

function checkRestart(
  evidence: Evidence,
  report: Report,
  member: Reached,
  startSeconds: number,
): void {
  const uptime = Math.max(0, evidence.nowMs / 1000 - startSeconds);
  const oldest = Math.min(
    ...reached(evidence).map(({ after }) => after["startSeconds"] ?? startSeconds),
  );
  const isDuringWindow = member.before?.["startSeconds"] !== undefined && !isContinuous(member);
  if (!isDuringWindow && (uptime > 300 || startSeconds - oldest < 3600)) return;
  report.find({
    severity: "warning",
    summary: `${member.name} started recently`,
    evidence: `It has run for ${timeText(uptime)}${isDuringWindow ? " and restarted during the window" : ", and another member for over an hour"}.`,
    cause: "Unless this was planned, it crashed or was killed for using too much memory.",
    advice: "Look for the reason in the logs of the kernel and the member.",
    commands: ["journalctl -k -g 'Out of memory'", "journalctl -u etcd -n 200"],
  });
}

export const memory: Rule = {
  id: "memory",
  title: "Large reads and memory",
  run(evidence, report) {
    eachMember(evidence, report, ["sentBytes", "startSeconds"], (member, { startSeconds }) => {
      checkReads(report, member);
      checkMemory(evidence, report, member);
      checkRestart(evidence, report, member, startSeconds);
    });
  },
};

export const watchers: Rule = {
  id: "watchers",
  title: "Watchers and file descriptors",
  run(evidence, report) {
    eachMember(evidence, report, ["watchers", "slowWatchers"], (member, values) => {
      // A watcher that starts at a past revision is briefly slow, so both readings must show a slow
      // watcher.
      if (values.slowWatchers > 0 && (member.before?.["slowWatchers"] ?? 0) > 0) {
        report.find({
          severity: "warning",
          summary: `Watchers of ${member.name} are falling behind`,
          evidence: `${values.slowWatchers} of ${values.watchers} watchers are slow, and ${member.before!["slowWatchers"]} were before the window.`,
          cause:
            "A client does not read its events quickly enough. Its watch is canceled when compaction overtakes it.",
          advice: "Find the connection with a large Send-Q, and fix or restart that client.",
          commands: [FIND_CLIENTS],
        });
      }
      const growth = increase(member, "watchers");
      if (growth >= Math.max(100, 10 * evidence.windowSeconds, 0.01 * values.watchers)) {
        report.find({
          severity: "warning",
          summary: `The number of watchers of ${member.name} keeps growing`,
          evidence: `It grew by ${growth} to ${values.watchers} in ${timeText(evidence.windowSeconds)}.`,
          cause:
            "A client creates watches without canceling them, unless many clients have just reconnected.",
          advice: "Find the client, which the audit log names for each watch, and restart it.",
          commands: [`grep '"verb":"watch"' AUDIT_LOG | tail`, FIND_CLIENTS],
        });
      }
      const share =
        (values["descriptors"] ?? 0) / (values["maxDescriptors"] ?? Number.POSITIVE_INFINITY);
      if (share > 0.8) {
        report.find({
          severity: share > 0.95 ? "critical" : "warning",
          summary: `${member.name} is running out of file descriptors`,
          evidence: `It uses ${values["descriptors"]} of ${values["maxDescriptors"]}.`,
          cause: "Clients leak connections, or the limit is too low for their number.",
          advice: "Find the host with the most connections, and raise the limit.",
          commands: [FIND_CLIENTS, "prlimit --nofile=65536 --pid MEMBER_PID"],
        });
      }
    });
  },
};

export const storms: Rule = {
  id: "storms",
  title: "Leases and logins",
  run(evidence, report) {
    const seconds = evidence.windowSeconds;
    eachMember(evidence, report, ["leasesGranted"], (member) => {
      const [logins, calls] = [increase(member, "calls:Authenticate"), increase(member, "calls")];
      if (logins < Math.max(10, 2 * seconds) || logins < calls / 4) return;
      report.find({
        severity: "warning",
        summary: `Clients log in to ${member.name} for almost every request`,
        evidence: `${logins} of ${calls} requests in the window were logins.`,
        cause:
          "A client creates a new connection for each request, or retries a wrong password. Each login writes to the Raft log or computes a bcrypt hash.",
        advice: "Make the client reuse its connection and token, or use client certificates.",
        commands: [`grep '"method":"Authenticate"' AUDIT_LOG | tail`, FIND_CLIENTS],
      });
    });
    // Every member applies the same grants, but only the leader counts expiries.
    const highest = (name: string) =>
      Math.max(0, ...reached(evidence).map((member) => increase(member, name)));
    const [granted, revoked, expired] = [
      highest("leasesGranted"),
      highest("leasesRevoked"),
      highest("leasesExpired"),
    ];
    const commands = [
      clusterCommand(evidence, "lease list"),
      clusterCommand(evidence, "lease timetolive --keys LEASE_ID"),
    ];
    if (granted - revoked >= Math.max(50, 10 * seconds) && granted > 2 * revoked) {
      report.find({
        severity: "warning",
        summary: "Leases are granted much faster than they end",
        evidence: `${granted} were granted and ${revoked} revoked or expired in ${timeText(seconds)}.`,
        cause:
          "A client grants a lease for each key or request instead of sharing and renewing one.",
        advice: "Identify the client from the keys of its leases, and make it reuse them.",
        commands,
      });
    } else if (expired >= Math.max(200, 50 * seconds)) {
      report.find({
        severity: "warning",
        summary: "Many leases expire together",
        evidence: `${expired} expired in ${timeText(seconds)}.`,
        cause:
          "Many clients lost their connection, or many leases were granted together with the same TTL. Each expiry is a write.",
        advice: "Check the clients' connections. Share leases, and add jitter to their TTLs.",
        commands,
      });
    }
  },
};
