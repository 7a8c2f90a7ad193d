/** Tests the default thresholds, and the findings that are slow or unsafe to provoke on real members. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { readMetrics, readSettings } from "@kvorum/feature-kit";
import { diagnose } from "./diagnose.ts";
import {
  type Evidence,
  type MemberEvidence,
  unreachedMember,
  type Values,
} from "./evidence/evidence.ts";
import { summarize } from "./summary.ts";

const NOW_SECONDS = 1_800_000_000;
const GIB = 2 ** 30;
const list = ["1", "2", "3"].map((id) => ({
  id,
  name: `m${id}`,
  peerUrls: [`https://10.0.0.${id}:2380`],
  clientUrls: [`https://10.0.0.${id}:2379`],
  isLearner: false,
}));

/**
 * Returns the metrics of a member that has served 1,000 writes per second for `seconds` since it
 * started.
 */
function reading(seconds: number): Values {
  const count = 1000 * seconds;
  const rtt = list.flatMap(({ id }) => [
    [`link:${id}`, 1],
    [`rtt:${id}:0.0016`, seconds],
    [`rtt:${id}:+Inf`, seconds],
  ]);
  return {
    ...Object.fromEntries(rtt),
    "fsync:0.004": 0.995 * count,
    "fsync:0.128": count,
    "fsync:+Inf": count,
    "commit:0.016": 10 * seconds,
    "commit:+Inf": 10 * seconds,
    startSeconds: NOW_SECONDS - 100_010,
    "stopped:limits": 0,
    hasLeader: 1,
    leaderChanges: 1,
    lateHeartbeats: 7,
    revision: count,
    compactRevision: 99_700_000,
    keys: 20_000,
    puts: count,
    putBytes: 500 * count,
    committedIndex: count + 5,
    appliedIndex: count,
    events: 50 * count,
    watchers: 5000,
    slowWatchers: 0,
    dbBytes: 0.4 * GIB,
    dbInUseBytes: 2500 * seconds,
    quotaBytes: 2 * GIB,
    availableBytes: 50 * GIB,
    sentBytes: 27_000 * count,
    calls: 2 * count,
    "calls:Range": 10 * seconds,
    "calls:Authenticate": seconds,
    leasesGranted: 30 * seconds,
    leasesRevoked: 29 * seconds,
    leasesExpired: 20 * seconds,
    "queueLength:passwords": 3,
    "queueWaitSeconds:passwords": 0.1,
    descriptors: 900,
    maxDescriptors: 65_536,
    residentBytes: GIB,
    "setting:heartbeat-interval": 100,
  };
}

interface Change {
  /** Applies to the first member. */
  readonly before?: Values;
  readonly after?: Values;
  readonly member?: Partial<MemberEvidence>;
  /** The final values of the other members. */
  readonly others?: Values;
  readonly cluster?: Partial<Evidence>;
}

function diagnosis({ before, after, member, others, cluster }: Change = {}) {
  const members = list.map(
    ({ id, name, clientUrls }, index): MemberEvidence => ({
      ...unreachedMember(name, clientUrls[0]!),
      id,
      expectedId: id,
      clusterId: "c",
      version: "3.7.1",
      members: list,
      clockOffsetMs: [-900, 1100],
      before: { ...reading(100_000), ...(index === 0 ? before : {}) },
      after: { ...reading(100_010), ...(index === 0 ? after : others) },
      ...(index === 0 ? member : {}),
    }),
  );
  const [key, prefix] = [
    { name: "k", writes: 20, bytes: 10_000 },
    { name: "p/", writes: 9000, bytes: 4_500_000 },
  ];
  return diagnose({
    nowMs: NOW_SECONDS * 1000,
    windowSeconds: 10,
    tolerance: 1,
    memoryLimitBytes: 4 * GIB,
    members,
    memberList: list,
    alarms: [],
    writes: { seconds: 10, writes: 10_000, bytes: 5_000_000, key, prefix },
    certificates: [],
    dataDirectory: null,
    ...cluster,
  });
}

test("a memory limit is reported as unchecked if a member lacks /proc", () => {
  const { residentBytes: _, ...after } = reading(100_010);
  const { skipped } = diagnosis({ member: { after } }).checks.find(({ id }) => id === "memory")!;
  assert.deepEqual(skipped, ["m1: its resident memory is not available"]);
});

test("a healthy, busy cluster has no findings at the default thresholds", () => {
  const { status, findings, checks } = diagnosis();
  assert.deepEqual([status, findings], ["ok", []]);
  assert.deepEqual(
    checks.filter((check) => check.status !== "ok").map(({ id }) => id),
    ["callers", "consistency", "backups"],
  );
});

test("a member that cannot enforce the stored revocations or schemas is reported", () => {
  const summaries = (others: Values, after: Values = {}) =>
    diagnosis({ others, after }).findings.map(({ summary }) => summary);
  assert.deepEqual(summaries({ schemas: 0, revokedKeys: 0 }), []);
  assert.deepEqual(summaries({ schemas: 1 }, { schemas: 0 }), []);
  assert.deepEqual(summaries({ schemas: 9, overflowSchemas: 1 }, { schemas: 8 }), [
    "m1 cannot enforce schemas beyond 2 MiB",
  ]);
  assert.deepEqual(summaries({ schemas: 1, revokedKeys: 2 }), [
    "m1 cannot enforce revocations",
    "m1 cannot enforce schemas",
  ]);
});

test("without metrics, the checks that need them are not ok", () => {
  const values = { hasLeader: 1, dbBytes: 1, dbInUseBytes: 1 };
  const members = [{ ...unreachedMember("m1", "a:1"), before: values, after: values }];
  const { checks } = diagnosis({
    cluster: { members, memberList: null, writes: "permission denied" },
  });
  assert.deepEqual(
    checks.filter(({ status }) => status === "ok").map(({ id }) => id),
    ["fragmentation", "availability"],
  );
});

const certificate = {
  role: "peer",
  subject: "CN=m1",
  notBeforeMs: 0,
  notAfterMs: NOW_SECONDS * 2000,
  uncoveredHost: null,
  alternativeNames: "",
  missingUsages: ["clientAuth"],
} as const;
const cut = { "link:2": 0 };
const learners = [{ ...list[0]!, isLearner: true }, ...list.slice(1), { ...list[2]!, id: "4" }];
const prefix = { name: "logs/", writes: 90, bytes: 9e7 };

/** The end of a window of 10 s in which sockets saturated the main thread. */
const saturated = readMetrics(`kvorum_io_threads 0
kvorum_available_cpus 4
kvorum_host_idle_cpu_seconds_total 28
kvorum_main_thread_cpu_seconds_total{mode="user"} 5
kvorum_main_thread_cpu_seconds_total{mode="system"} 4
process_cpu_seconds_total 10`).values;

test("--io-threads is not advised unless it would help", () => {
  for (const change of [
    { ioThreads: 2 },
    { availableCpus: 2 },
    { hostIdleSeconds: 5 },
    { descriptors: 40 },
    { "mainSeconds:user": 1 },
    { "mainSeconds:user": 8, "mainSeconds:system": 1 },
    { calls: 0, events: 0 },
  ]) {
    const { findings } = diagnosis({ after: { ...saturated, ...change } });
    assert.deepEqual(
      findings.filter(({ check }) => check === "cpu"),
      [],
      JSON.stringify(change),
    );
  }
});

// biome-ignore format: one case per line
const cases: readonly (readonly [expected: string, change: Change])[] = [
  ["warning The disk of m1 is slow", { after: { "fsync:0.004": 99_509_000 } }],
  ["warning The disk of m1 is slow", { before: { "commit:0.256": 1_000_000 }, after: { lastIndex: 1, "commit:0.016": 1_000_000, "commit:0.256": 1_000_000 } }],
  ["critical The disk of m1 is slow", { before: { "commit:0.256": 1_000_000 }, after: { "commit:0.016": 1_000_000, "commit:0.256": 1_000_000 } }],
  ["warning m1 is near its quota", { before: { dbBytes: 1.7 * GIB, dbInUseBytes: GIB }, after: { dbBytes: 1.7 * GIB, dbInUseBytes: GIB, keys: 1e6 } }],
  ["warning m1 is approaching its quota", { before: { dbBytes: GIB, dbInUseBytes: GIB }, after: { dbBytes: 1.01 * GIB, dbInUseBytes: 1.01 * GIB, keys: 1e6 } }],
  ["critical The disk of m1 is stalled", { after: readMetrics("kvorum_wal_sync_age_seconds 5").values }],
  ["warning Doctor is not allowed to examine m1", { member: { error: "etcdserver: user name is empty" } }],
  ["warning Doctor is not allowed to examine m1", { member: { error: "etcdserver: authentication failed, invalid user ID or password" } }],
  ["warning Doctor is not allowed to examine m1", { member: { error: "etcdserver: invalid auth token" } }],
  ["critical The issuing CA certificate of m1 has expired", { member: { certificates: [{ ...certificate, role: "issuing CA", notAfterMs: 1 }] } }],
  ["critical m1 cannot write its audit log", { after: readMetrics("kvorum_audit_write_failing 1").values }],
  ["critical The intermediate CA certificate of m1 has expired", { member: { certificates: [{ ...certificate, role: "intermediate CA", notAfterMs: 1 }] } }],
  ["warning The disk of m1 is nearly full", { after: { availableBytes: 0.2 * GIB } }],
  ["warning Compaction is far behind", { after: { dbBytes: GIB, dbInUseBytes: GIB }, before: { dbBytes: GIB } }],
  ['warning The prefix "logs/" causes most of the growth', { cluster: { writes: { seconds: 10, writes: 100, bytes: 1e8, key: null, prefix } } }],
  ["critical m1 does not apply committed entries", { after: { appliedIndex: 100_000_000 } }],
  ["warning m1 falls further behind", { before: { committedIndex: 10, appliedIndex: 10 }, after: { committedIndex: 20, appliedIndex: 20 } }],
  ["warning m1 has no leader", { before: { hasLeader: 0 }, after: { hasLeader: 0 } }],
  ["warning m1 is not connected to m2", { before: cut, after: cut }],
  ["warning m1 fails to send messages to m2", { after: { "sendFailures:2": 40 } }],
  ["warning The leader changes repeatedly", { after: { leaderChanges: 3 } }],
  ["warning Client connections saturate the main thread of m1", { after: saturated }],
  ["warning m1 is starved of CPU", { after: { lateHeartbeats: 20 } }],
  ["warning The clocks of the members differ", { member: { clockOffsetMs: [2200, 4200] } }],
  ["critical The client certificate of this client has expired", { cluster: { certificates: [{ ...certificate, role: "client", notAfterMs: 1 }] } }],
  ["critical The peer certificate of m1 lacks the key usage clientAuth", { after: cut, member: { certificates: [certificate] } }],
  ["critical Another member responds at the URL of m1", { member: { id: "2" } }],
  ["warning The members have different member lists", { member: { members: list.slice(1) } }],
  ["warning The number of voters is even", { cluster: { memberList: list.slice(1) } }],
  ["warning The learner m1 lags behind", { before: { appliedIndex: 1 }, after: { appliedIndex: 2 }, cluster: { memberList: learners } }],
  ["warning The learner m1 lags behind", { after: { learnerLagSeconds: 31, "link:4": 1 }, cluster: { memberList: learners } }],
  ["warning The learner m1 lags behind", { after: readMetrics("kvorum_learner_lag_seconds +Inf").values, cluster: { memberList: learners } }],
  ["warning The voter m1 has not joined the restored cluster", { cluster: { memberList: [{ ...list[0]!, clientUrls: [] }, ...list.slice(1)] } }],
  ["warning m1 advertises a loopback address", { cluster: { memberList: [{ ...list[0]!, clientUrls: ["http://localhost:2379"] }, ...list.slice(1)] } }],
  ["warning The members have different quotas", { after: { quotaBytes: 8 * GIB } }],
  ["warning m1 is running out of memory", { after: { residentBytes: 3.9 * GIB } }],
  ["critical m1 is running out of memory", { after: { heapRejections: 1 } }],
  ["warning Password checks are queuing on m1", { after: readMetrics('kvorum_queue_oldest_wait_seconds{queue="passwords"} 2').values }],
  ["warning Large reads are queuing on m1", { after: readMetrics('kvorum_queue_length{queue="large_reads"} 0\nkvorum_queue_dropped_total{queue="large_reads"} 10').values }],
  ["warning m1 started recently", { after: { startSeconds: NOW_SECONDS - 2 } }],
  ["warning Watchers of m1 are falling behind", { before: { slowWatchers: 1 }, after: { slowWatchers: 2 } }],
  ["warning m1 is running out of file descriptors", { after: { descriptors: 60_000 } }],
  ["warning Many leases expire together", { after: { leasesExpired: 2_010_000 } }],
  ["critical The cluster has detected corruption", { cluster: { alarms: [{ memberId: "1", alarm: "CORRUPT" }] } }],
  ["warning The backup of m1 is stale", { after: { backupLagSeconds: 400 } }],
  ["warning The backup of m1 is failing", { after: { backupLagSeconds: 0, backupFailing: 1 } }],
  ["critical The backup archive of m1 is damaged", { after: { backupLagSeconds: 0, backupDamaged: 1 } }],
  ["warning The backup of m1 has no full snapshot", { after: { backupLagSeconds: 0, backupFullSeconds: 0 } }],
  ["warning The backup of m1 has no recent full snapshot", { after: { backupLagSeconds: 0, backupOverdueSeconds: 4000 } }],
  ["critical m1 had other keys than the cluster", { after: readMetrics("kvorum_diverged_store 1").values }],
  ["critical A feature of m1 has stopped", { after: readMetrics('kvorum_extension_stopped{extension="limits"} 1').values }],
  ["warning The backups have not been verified recently", { after: { backupLagSeconds: 1, backupVerifiedSeconds: 1 } }],
];

for (const [expected, change] of cases) {
  test(`the only finding is: ${expected}`, () => {
    assert.deepEqual(
      diagnosis(change).findings.map(({ severity, summary }) => `${severity} ${summary}`),
      [expected],
    );
  });
}

const slowTo = (...ids: number[]): Values =>
  Object.fromEntries(
    ids.flatMap((id) => [
      [`rtt:${id}:0.0016`, 100_000],
      [`rtt:${id}:0.4`, 10],
    ]),
  );
const MOVE = "etcdctl --endpoints=https://10.0.0.1:2379 move-leader";
const slowLeader = { ...slowTo(2, 3), isLeader: 1 };
const starvedLeader = { starvedSeconds: 5, isLeader: 1 };
// biome-ignore format: one row per case
const slowMembers: [string, Change, findings: number, moves: string[]][] = [
  ["a leader with slow links", { after: slowLeader, others: slowTo(1) }, 1, [`${MOVE} 2`]],
  ["a follower with slow links", { after: slowTo(2, 3), others: slowTo(1) }, 1, []],
  ["a leader with one slow link", { after: { ...slowTo(2), isLeader: 1 } }, 1, []],
  ["slow links between all members", { after: slowLeader, others: slowTo(1, 2, 3) }, 6, []],
  ["a starved leader", { after: starvedLeader }, 1, [`${MOVE} 2`]],
  ["a starved leader with starved followers", { after: starvedLeader, others: { starvedSeconds: 5 } }, 3, []],
  ["a starved leader with stalled followers", { after: starvedLeader, others: { syncAgeSeconds: 5 } }, 1, []],
  ["a starved leader and a learner", { after: starvedLeader, cluster: { memberList: list.map((one) => ({ ...one, isLearner: one.id === "2" })) } }, 1, [`${MOVE} 3`]],
];

for (const [name, change, count, moves] of slowMembers) {
  test(`${name} ${moves.length > 0 ? "gets" : "does not get"} a move-leader command`, () => {
    const findings = diagnosis(change).findings.filter(({ summary }) =>
      /network|CPU/.test(summary),
    );
    const commands = findings.flatMap((finding) => finding.commands);
    assert.deepEqual(
      [findings.length, commands.filter((command) => command.startsWith(MOVE))],
      [count, moves],
    );
  });
}

test("two slow syncs are not a slow disk", () => {
  const before = { "fsync:0.004": 0, "fsync:0.128": 0, "fsync:+Inf": 0 };
  const after = { "fsync:0.004": 20, "fsync:0.128": 22, "fsync:+Inf": 22 };
  assert.deepEqual(diagnosis({ before, after }).findings, []);
});

test("metrics are summed over their labels, and a command line yields only known settings", () => {
  const page = `# HELP etcd_server_id x
etcd_server_id{server_id="ab"} 1
grpc_server_started_total{grpc_method="Range",grpc_type="unary"} 1e+06
grpc_server_started_total{grpc_method="Put",grpc_type="unary"} 2
kvorum_disk_available_bytes +Inf
constructor 1
`;
  assert.deepEqual(readMetrics(page), {
    id: "ab",
    version: null,
    values: { calls: 1_000_002, "calls:Range": 1e6 },
  });
  assert.deepEqual(
    readSettings([
      "etcd",
      "-heartbeat-interval",
      "50",
      "--discovery-password=1",
      "--auto-compaction-retention=0",
    ]),
    { "setting:heartbeat-interval": 50, "setting:auto-compaction": 0 },
  );
});

test("a caller is named only if it has most of a heavy load", () => {
  const caller = (name: string, requestsPerSecond: number) => ({
    kind: "user" as const,
    name,
    requestsPerSecond,
    readsPerSecond: 0,
    writesPerSecond: 0,
    delayedPerSecond: 0,
    delayed: 0,
    delayedBy: null,
    receivedBytesPerSecond: 0,
    sentBytesPerSecond: 0,
    requests: 0,
    receivedBytes: 0,
    sentBytes: 0,
    watches: 0,
    leases: 0,
    exceeded: 0,
    lastLimit: null,
  });
  const summaries = (...callers: ReturnType<typeof caller>[]) =>
    diagnosis({ member: { callers } }).findings.map(({ summary }) => summary);
  assert.deepEqual(summaries(caller("a", 900), caller("b", 100)), ['The user "a" dominates m1']);
  assert.deepEqual(summaries(caller("a", 900), caller("b", 600)), []);
  assert.deepEqual(summaries(caller("a", 90)), []);
});

test("an expired certificate comes before the members that do not respond", () => {
  const certificates = [{ ...certificate, role: "server" as const, notAfterMs: 1 }];
  const members = [{ ...unreachedMember("m1", "https://a:1"), certificates }];
  assert.deepEqual(
    diagnosis({ cluster: { members, memberList: null } }).findings.map(({ summary }) => summary),
    ["The server certificate of m1 has expired", "m1 does not respond"],
  );
});

test("advice about a flag names the key of the configuration file", () => {
  const [finding] = diagnosis({ after: { quotaBytes: 8 * GIB } }).findings;
  assert.match(finding!.advice, /set the key quota-backend-bytes in that file/);
});

test("several clusters with one ID are critical, but a missed membership change is not", () => {
  const alone = { ...list[0]!, id: "9" };
  const summaries = (member: Partial<MemberEvidence>) =>
    diagnosis({ member }).findings.map(({ severity, summary }) => `${severity}: ${summary}`);
  assert.ok(
    summaries({ id: "9", expectedId: null, members: [alone] }).includes(
      "critical: Several clusters have the same cluster ID",
    ),
  );
  const proxy = { id: "9", expectedId: null, members: [{ ...alone, id: "0" }] };
  assert.doesNotMatch(summaries(proxy).join(), /Several clusters/);
  assert.deepEqual(summaries({ members: list.slice(0, 2) }), [
    "warning: The members have different member lists",
  ]);
});

test("all slow links get the heartbeat interval that the slowest one needs", () => {
  const buckets = (count: number) => ({
    "rtt:2:0.0016": 0,
    "rtt:2:0.2048": count,
    "rtt:3:0.0016": 0,
    "rtt:3:0.4096": count,
  });
  const { findings } = diagnosis({ before: buckets(100_000), after: buckets(100_010) });
  const advice = "etcd --heartbeat-interval=500 --election-timeout=5000 OTHER_FLAGS";
  assert.deepEqual(
    findings.map(({ commands }) => commands.at(-1)),
    [advice],
  );
});

test("the space check says if the alarms could not be read", () => {
  const { checks } = diagnosis({ cluster: { alarms: null } });
  assert.deepEqual(checks.find(({ id }) => id === "space")!.skipped, ["alarms are not available"]);
});

test("metrics alone do not show that a cluster with a leader is healthy", () => {
  const member = (name: string, error: string | null, [before, after] = [1, 1]) => ({
    ...unreachedMember(name, `${name}:2381`),
    before: { hasLeader: before },
    after: { hasLeader: after },
    error,
  });
  let alarms: [] | null = [];
  const summaries = (...members: MemberEvidence[]) =>
    diagnosis({ cluster: { members, memberList: null, alarms } }).findings.map(
      ({ summary }) => summary,
    );
  const onlyMetrics = ["Doctor can read only the metrics of m1"];
  assert.deepEqual(summaries(member("m1", "any error")), onlyMetrics);
  assert.deepEqual(summaries(member("m1", "any error", [1, 0])), onlyMetrics);
  assert.deepEqual(summaries(member("m1", "any error", [0, 0])), ["The cluster has no leader"]);
  assert.deepEqual(summaries(member("m1", "any error"), member("m2", null)), []);
  assert.deepEqual(summaries(member("m1", null)), []);
  // A learner rejects the login of a job that passes --user.
  const learner = member("m1", "etcdserver: rpc not supported for learner");
  assert.deepEqual(summaries(learner), []);
  alarms = null;
  assert.deepEqual(summaries(learner), ["Doctor could not read the alarms"]);
});

test("without a quorum, a member that times out may be waiting, and none can be replaced", () => {
  const explain = (error: string, others: Values | null) => {
    const members = [
      { ...unreachedMember("m1", "a:1"), expectedId: "1", error },
      { ...unreachedMember("m2", "b:1"), before: others, after: others },
    ];
    const { cause, advice } = diagnosis({ cluster: { members } }).findings.find(
      ({ summary }) => summary === "m1 does not respond",
    )!;
    return [/waits for a quorum/.test(cause), /replace/.test(advice)];
  };
  assert.deepEqual(explain("request timed out", null), [true, false]);
  assert.deepEqual(explain("request timed out", { hasLeader: 0 }), [true, false]);
  assert.deepEqual(explain("request timed out", { hasLeader: 1 }), [false, true]);
  assert.deepEqual(explain("connection refused", null), [false, false]);
});

test("the advice to replace a member names kvorum member replace", () => {
  const members = [
    { ...unreachedMember("m1", "a:1"), expectedId: "1", error: "connection refused" },
    { ...unreachedMember("m2", "b:1"), before: { hasLeader: 1 }, after: { hasLeader: 1 } },
  ];
  const { findings } = diagnosis({ cluster: { members } });
  const advised = findings.filter(({ advice }) => advice.includes("kvorum member replace NAME"));
  assert.deepEqual(
    advised.map(({ summary }) => summary),
    ["m1 does not respond"],
  );
});

test("a denied login makes the status unknown, and hides no member that is down", () => {
  const member = (error: string | null) => ({
    ...unreachedMember("m1", "a:1"),
    after: { hasLeader: 1 },
    healthFailure: null,
    error,
  });
  const statusOf = (...members: MemberEvidence[]) =>
    summarize({ nowMs: 0, members, memberList: null, alarms: [], certificates: [] }).status;
  const denying = member("etcdserver: user name is empty");
  assert.equal(statusOf(member(null)), "ok");
  assert.equal(statusOf(denying), "unknown");
  assert.equal(statusOf(denying, unreachedMember("m2", "b:1")), "degraded");
});
