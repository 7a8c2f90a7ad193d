/** The operators' jobs, with the commands of the manual. To add one, add it to `JOBS`. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { repositoryRoot } from "@kvorum/testkit";
import { APIS, APP, Caller, GATEWAY } from "./apis.ts";
import { CONFIG, checkOutageIsReported, SETTINGS } from "./checks.ts";
import { WRITES } from "./clients.ts";
import { type InitCluster, type Member, QUOTA_BYTES } from "./cluster.ts";
import { eventually, type Operator } from "./operator.ts";

const MIB = 1 << 20;
/** The users of which the access file admits one at a time. */
const CONTRACTORS = ["blue", "green"];

export interface Job {
  run(operator: Operator): Promise<void>;
  /** Whether the job stops or starts members. An interruption of any other job also kills a member. */
  readonly controlsMembers?: boolean;
  /** Default: always. */
  isPossible?(cluster: InitCluster): boolean;
}

/** The last release has known faults in these jobs, which a member keeps until it is upgraded. */
const ON_CURRENT = { controlsMembers: true, isPossible: ({ isCurrent }: InitCluster) => isCurrent };

export const JOBS: Readonly<Record<string, Job>> = {
  revoke: { run: revokeClient },
  "revoke-root": { run: revokeAdministrator },
  rekey: { run: replaceMemberKeys },
  renew: { run: async (operator) => void (await operator.run("kvorum cert renew")) },
  access: { run: changeAccess },
  schema: { run: changeSchema },
  import: { run: importConfig },
  sync: { run: syncFolder },
  revert: { run: revertMistake },
  "fill-quota": { run: fillQuota },
  restore: { run: restoreToTime, ...ON_CURRENT },
  recover: { run: recoverQuorum, controlsMembers: true },
  replace: { run: replaceMember, controlsMembers: true },
  upgrade: { run: upgrade, controlsMembers: true, isPossible: ({ isCurrent }) => !isCurrent },
  "roll-back": { run: rollBack, ...ON_CURRENT },
  "fill-with-logs": { run: fillDiskWithLogs, ...ON_CURRENT },
  "fill-disk": { run: fillDisk, ...ON_CURRENT },
  "exhaust-disk": { run: exhaustDisk, controlsMembers: true },
};

/** The steps that `kvorum init` prints, and the first version of the operator's files. */
export async function setUp(operator: Operator): Promise<void> {
  for (const member of operator.cluster.members) member.start();
  for (const name of CONTRACTORS) await operator.runOnce(`kvorum cert issue ${name}`);
  await operator.run("etcdctl endpoint health");
  await operator.run("etcdctl user passwd root --interactive=false < cluster/admin/root-password");
  await applyFiles(operator);
  operator.clients.start();
}

async function applyFiles(operator: Operator): Promise<void> {
  await changeAccess(operator);
  await changeSchema(operator);
  await importConfig(operator);
}

async function revokeClient(operator: Operator): Promise<void> {
  const issued = await operator.runOnce("kvorum cert issue app --new-key");
  await revokeLeaked(operator, /cluster\/clients\/app-\d+/.exec(issued)![0], "app");
}

async function revokeAdministrator(operator: Operator): Promise<void> {
  await operator.runOnce("kvorum cert issue root --new-key");
  await revokeLeaked(operator, "cluster/admin", "root");
}

/** An intruder copies a folder and uses its key, until the operator revokes it. */
async function revokeLeaked(operator: Operator, folder: string, user: string): Promise<void> {
  const leaked = fs.mkdtempSync("leaked-");
  fs.cpSync(folder, leaked, { recursive: true });
  const caller = new Caller(`${leaked}/${user}`);
  // The revocation must also close these connections.
  for (const member of operator.cluster.members)
    for (const api of APIS) await eventually(() => api.get(caller, member, `${CONFIG}key-0`));
  await operator.run(`kvorum cert revoke ${leaked}/${user}.crt`);
  operator.clients.intruders.add({ name: `the revoked key ${leaked}/${user}`, caller });
}

async function replaceMemberKeys(operator: Operator): Promise<void> {
  const [member] = operator.shuffledMembers();
  const issued = await operator.runOnce(`kvorum cert issue ${member.name} --new-key`);
  await operator.run(/kvorum cert revoke .*/.exec(issued)![0]);
}

/** Admits one contractor, and deletes the other one or takes its role away. */
async function changeAccess(operator: Operator): Promise<void> {
  const { clients, intent, random } = operator;
  const [hired, dismissed] = random.chance(1, 2) ? CONTRACTORS : CONTRACTORS.toReversed();
  const role = { permissions: [{ access: "readwrite", prefix: APP }], services: [{ name: "web" }] };
  const user = { roles: ["app"], certificate: true };
  const kept = random.chance(1, 2) ? { [dismissed!]: { ...user, roles: [] } } : {};
  const users = { app: user, [hired!]: user, ...kept };
  fs.writeFileSync("access.yaml", JSON.stringify({ roles: { app: role }, users }));
  if (intent.dismissed !== null) clients.intruders.delete(intent.dismissed);
  await operator.run("kvorum access import access.yaml --prune --apply");
  // A member enforces the change once it has applied it, which a linearizable read waits for.
  for (const member of operator.cluster.members)
    await eventually(() => GATEWAY.get(callerOf(hired!), member, `${CONFIG}key-0`));
  intent.dismissed = { name: `the user ${dismissed}`, caller: callerOf(dismissed!) };
  clients.intruders.add(intent.dismissed);
}

const callers = new Map<string, Caller>();
const callerOf = (name: string): Caller =>
  callers.getOrInsertComputed(name, () => new Caller(`cluster/clients/${name}/${name}`));

async function changeSchema(operator: Operator): Promise<void> {
  const maximum = operator.random.below(1000);
  fs.writeFileSync("size.schema.json", JSON.stringify({ type: "integer", maximum }));
  await operator.run(`kvorum schema set ${SETTINGS} size.schema.json --force`);
  operator.intent.maximum = maximum;
}

/** Writes a file of up to 300 keys, which can take several transactions. */
function editConfig(operator: Operator): void {
  const { random } = operator;
  const entries = Array.from({ length: 1 + random.below(300) }, (_, index) => [
    `key-${index}`,
    `value-${random.below(3)}`,
  ]);
  operator.intent.config = Object.fromEntries(entries) as Record<string, string>;
  fs.writeFileSync("config.yaml", JSON.stringify(operator.intent.config));
}

async function importConfig(operator: Operator): Promise<void> {
  editConfig(operator);
  await operator.run(`kvorum import config.yaml --prefix ${CONFIG} --prune --apply`);
}

/** Changes a schema together with its value. The new schema rejects the old value. */
async function syncFolder(operator: Operator): Promise<void> {
  const size = 1000 + operator.random.below(1000);
  editConfig(operator);
  fs.writeFileSync("size.schema.json", JSON.stringify({ const: size }));
  fs.writeFileSync("settings.yaml", `size: ${size}`);
  const keys = [
    { prefix: CONFIG, from: "config.yaml" },
    { prefix: SETTINGS, from: "settings.yaml" },
  ];
  const parts = { access: "access.yaml", schemas: { [SETTINGS]: "size.schema.json" }, keys };
  fs.writeFileSync("kvorum.yaml", JSON.stringify(parts));
  await operator.run("kvorum sync . --prune --apply");
  await operator.run("kvorum sync . --prune --check");
  operator.intent.maximum = size;
}

async function revertMistake(operator: Operator): Promise<void> {
  const { etcd } = operator.clients;
  const { revision } = await eventually(() => etcd.list({ prefix: CONFIG }));
  // A compare-and-swap cannot take effect late, as a plain write that has timed out can.
  const isFirst = { key: `${CONFIG}key-0`, revision: revision + 1, is: "<" } as const;
  const mistake = operator.random.pick([
    [{ delete: { prefix: CONFIG } }],
    [`${CONFIG}key-0`, `${CONFIG}stray`].map((put) => ({ put, value: "wrong" })),
  ]);
  await eventually(() => etcd.transaction({ if: [isFirst], do: mistake }));
  await operator.run(
    `kvorum revert ${CONFIG} --prefix --revision ${revision} --delete-new --apply`,
  );
}

/** Overwrites a key until its history has exceeded the quota, which the members must handle alone. */
async function fillQuota(operator: Operator): Promise<void> {
  const { clients } = operator;
  for (let written = 0; written < 1.2 * QUOTA_BYTES; written += MIB)
    await eventually(() => clients.etcd.put(`${APP}large`, "x".repeat(MIB)));
  await eventually(() => clients.etcd.delete(`${APP}large`));
  // The members leave up to 90 % of the quota in use, which doctor rightly reports.
  await eventually(async () => {
    const { revision } = await clients.etcd.list({ prefix: CONFIG });
    await operator.runOnce(`etcdctl compact ${revision} --physical`);
  });
  await operator.run("etcdctl defrag");
}

async function restoreToTime(operator: Operator): Promise<void> {
  const { cluster, clients, intent } = operator;
  const timeMs = operator.random.pick(intent.restorePointsMs);
  const [first, ...others] = operator.shuffledMembers();
  await operator.handOverLocks();
  const archivedHolders = clients.locks.map(({ holders }) => holders.length);
  await operator.run("kvorum backup now");
  await Promise.all(cluster.members.map((member) => member.stop("SIGTERM")));
  const source = `--from ${cluster.archive} --time ${new Date(timeMs).toISOString()}`;
  const { revision, warning } = JSON.parse(
    await operator.run(
      `kvorum backup restore --config-file ${first.config} ${source} --replace -w json`,
    ),
  ) as { revision: number; warning: string | null };

  const [kept, undone] = [true, false].map((isKept) =>
    clients.writes.filter((write) => write.revision <= revision === isKept),
  );
  const tooNew = kept!.filter(({ sentAtMs }) => sentAtMs > timeMs);
  assert.deepEqual(tooNew, [], `the restore to ${timeMs} has later writes`);
  // The manual allows "slightly before that time", and more with a warning.
  const tooOld = undone!.filter(({ acknowledgedAtMs }) => acknowledgedAtMs < timeMs - 5000);
  if (warning === null)
    assert.deepEqual(tooOld, [], `the restore to ${timeMs} lacks earlier writes`);
  clients.writes = kept!;
  clients.undelivered.clear();
  // The archive is no evidence of a handover after the backup, as after an expired lease.
  for (const [index, { holders }] of clients.locks.entries())
    holders.length = archivedHolders[index]!;
  // A restore brings back users, until the access file is applied again. Revoked keys stay out.
  clients.intruders.delete(intent.dismissed!);
  intent.restorePointsMs = [];

  await operator.start(first);
  for (const member of others) {
    await operator.run(
      `kvorum member rejoin --config-file ${member.config} --peer ${first.peerUrl}`,
    );
    await operator.start(member);
  }
  await operator.run("etcdctl endpoint health");
  for (const member of cluster.members) member.remove("data/replaced-*");
  const stored = await eventually(() => clients.etcd.getAll({ prefix: WRITES }));
  const remaining = undone!.filter((write) => stored.some(({ key }) => key === write.key));
  assert.deepEqual(remaining, [], `the restore to revision ${revision} has later writes`);
  await applyFiles(operator);
}

async function recoverQuorum(operator: Operator): Promise<void> {
  const [survivor, ...lost] = operator.shuffledMembers();
  // Once a write has needed the survivor's vote, the survivor has every acknowledged write.
  await lost[0].stop("SIGKILL");
  await eventually(() => operator.clients.write(GATEWAY, survivor));
  await lost[1].stop("SIGKILL");
  await eventually(() =>
    assert.rejects(operator.clients.app.http("GET", `${survivor.url}/health`)),
  );
  await survivor.stop("SIGTERM");
  await operator.run(`kvorum recover --data-dir ${survivor.dataDirectory} --apply`);
  operator.intent.restorePointsMs = [];
  await operator.start(survivor);
  for (const member of lost) await joinAgain(operator, member);
}

async function replaceMember(operator: Operator): Promise<void> {
  const [member] = operator.shuffledMembers();
  await member.stop("SIGKILL");
  // The commands of the last release have no `member replace`.
  if (!operator.cluster.isCurrent) {
    await operator.run(`kvorum cert revoke ${await joinAgain(operator, member)}`);
    return;
  }
  member.wipeDisk();
  await operator.run(`kvorum member replace ${member.name} ${PER_MEMBER} --apply`);
  member.install();
  await operator.start(member);
  await operator.run(`env ETCDCTL_ENDPOINTS=${member.url} etcdctl endpoint health`);
  await eventually(async () =>
    assert.doesNotMatch(await operator.runOnce("etcdctl user list"), /join-/),
  );
}

const PER_MEMBER = "--per-member join-replace-after,join-promote-after,join-delete-user";

/** Follows the steps of `kvorum init --replace` on an empty disk. Returns the old member's folder. */
async function joinAgain(operator: Operator, member: Member): Promise<string> {
  const { name } = member;
  const replacedFolders = (): Set<string> => new Set(fs.globSync("cluster/replaced/*"));
  const before = replacedFolders();
  member.wipeDisk();
  await operator.runOnce(`kvorum init --local ${name} --replace ${name} ${PER_MEMBER}`);
  member.install();
  const admin = new Caller("cluster/admin/root").grpc(...operator.cluster.members);
  const password = fs.readFileSync(`cluster/${name}/join-password`, "utf8").trim();
  const hasUser = async (): Promise<boolean> => (await admin.auth.users()).includes(`join-${name}`);
  await eventually(async () => (await hasUser()) || admin.auth.addUser(`join-${name}`, password));
  await operator.run(`etcdctl user grant-role join-${name} root`);
  await operator.start(member);
  await operator.run(`env ETCDCTL_ENDPOINTS=${member.url} etcdctl endpoint health`);
  await eventually(async () => (await hasUser()) && admin.auth.deleteUser(`join-${name}`));
  admin.close();
  return [...replacedFolders().difference(before)][0]!;
}

async function install(operator: Operator, members: readonly Member[], release: string) {
  for (const member of members) {
    await member.stop("SIGTERM");
    member.release = release;
    await operator.start(member);
    for (const { url } of operator.cluster.members)
      await eventually(() => operator.clients.app.http("GET", `${url}/readyz`));
  }
}

function upgrade(operator: Operator): Promise<void> {
  const members = operator.shuffledMembers().filter(({ isCurrent }) => !isCurrent);
  return install(operator, members, repositoryRoot);
}

/** Rolls back one to three members, so that later jobs also meet a cluster of two releases. */
function rollBack(operator: Operator): Promise<void> {
  const members = operator.shuffledMembers().slice(operator.random.below(3));
  return install(operator, members, operator.lastRelease);
}

/** Rotated audit logs take the space that the member reserves. It must remove them, and keep serving. */
async function fillDiskWithLogs(operator: Operator): Promise<void> {
  const [member] = operator.shuffledMembers();
  const oldest = "audit-2020-01-01T00-00-00.000.log";
  member.fillDisk(oldest, 300 * MIB);
  member.fillDisk("audit-2020-01-02T00-00-00.000.log", 150 * MIB);
  await eventually(() =>
    assert.ok(!fs.existsSync(`${member.disk}/${oldest}`), `${oldest} remains`),
  );
  for (const api of APIS) await eventually(() => operator.clients.write(api, member));
  member.remove("audit-2020-*");
}

/** Another program takes that space, so the member rejects writes until the operator frees it. */
async function fillDisk(operator: Operator): Promise<void> {
  const [member] = operator.shuffledMembers();
  member.fillDisk("other-program", 150 * MIB);
  await checkOutageIsReported(operator, member, /audit/i);
  member.remove("other-program");
}

/** The disk has no free byte, so the member may exit. The others must serve, and it must restart. */
async function exhaustDisk(operator: Operator): Promise<void> {
  const { clients } = operator;
  const [member, other] = operator.shuffledMembers();
  member.mustRun = false;
  member.fillDisk("other-program", 0);
  for (let count = 0; count < 20; count++) await eventually(() => clients.write(GATEWAY, other));
  await member.stop("SIGTERM");
  member.remove("other-program");
  await operator.start(member);
  // The manual says that a shutdown loses the records that cannot be written.
  clients.denials = clients.denials.filter((denial) => denial.member !== member);
}
