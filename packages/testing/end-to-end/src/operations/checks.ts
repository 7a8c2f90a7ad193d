/** The checks after each job. The clients check the locks and the intruders continuously. */

import assert from "node:assert/strict";
import { APIS, APP, GATEWAY, isRejection } from "./apis.ts";
import { WRITES } from "./clients.ts";
import type { Member } from "./cluster.ts";
import { eventually, type Operator } from "./operator.ts";

export const CONFIG = `${APP}config/`;
export const SETTINGS = `${APP}settings/`;
/** These checks of `kvorum doctor` report the host's load, or the restarts that the jobs cause. */
const LOAD_CHECKS = ["disk", "cpu", "network", "memory", "writers", "queues"];

interface Finding {
  readonly check: string;
  readonly summary: string;
}

export async function checkAll(operator: Operator): Promise<void> {
  await Promise.all(operator.cluster.members.map((member) => checkService(operator, member)));
  await Promise.all([checkDoctor(operator), checkClients(operator)]);
}

async function checkClients(operator: Operator): Promise<void> {
  await operator.handOverLocks();
  for (const check of [checkWrites, checkIntent, checkIntruders])
    await Promise.all(operator.cluster.members.map((member) => check(operator, member)));
  await checkWatcher(operator);
  await checkQueue(operator);
  await checkAudit(operator);
}

/** The member serves every API, lists the registration, and reports that it is healthy. */
async function checkService({ clients }: Operator, member: Member): Promise<void> {
  for (const api of APIS) await eventually(() => clients.write(api, member));
  for (const path of ["health", "readyz", "livez"])
    await eventually(() => clients.app.http("GET", `${member.url}/${path}`));
  await eventually(async () => {
    const url = `${member.consulUrl}/v1/health/service/web?passing`;
    const instances = await clients.app.http<unknown[]>("GET", url);
    assert.equal(instances.length, 1, `${member.name} lists ${instances.length} instances`);
  });
}

async function findingsOf({ cluster }: Operator, flags: string): Promise<Finding[]> {
  const { stdout } = await cluster.run(`kvorum doctor --window=1s -w json ${flags}`);
  const { findings } = JSON.parse(stdout) as { findings: Finding[] };
  return findings.filter(({ check }) => !LOAD_CHECKS.includes(check));
}

/** Doctor finds nothing, and `--deep` finds equal hashes. */
async function checkDoctor(operator: Operator): Promise<void> {
  await eventually(() => operator.runOnce("etcdctl endpoint health"));
  await eventually(async () => assert.deepEqual(await findingsOf(operator, "--deep"), []));
}

/** A member that rejects writes fails every probe for readiness, each of which names the `cause`. */
export async function checkOutageIsReported(operator: Operator, member: Member, cause: RegExp) {
  const { clients, cluster } = operator;
  const get = (path: string) => clients.app.http("GET", `${member.url}/${path}`);
  await eventually(() => assert.rejects(clients.write(GATEWAY, member), cause));
  for (const path of ["health", "readyz?verbose"])
    await eventually(() => assert.rejects(get(path), cause, `/${path} hides the outage`));
  for (const path of ["livez", "health?serializable=true"]) await eventually(() => get(path));
  await eventually(async () => {
    const { code, stdout, stderr } = await cluster.run("etcdctl endpoint health");
    assert.ok(
      code !== 0 && cause.test(stdout + stderr),
      `endpoint health prints ${stdout}${stderr}`,
    );
  });
  await eventually(async () => assert.match(JSON.stringify(await findingsOf(operator, "")), cause));
}

async function checkWrites({ clients }: Operator, member: Member): Promise<void> {
  const writes = [...clients.writes];
  const entries = await eventually(() => clients.app.grpc(member).getAll({ prefix: WRITES }));
  const stored = new Map(entries.map((entry) => [entry.key, entry]));
  const lost = writes.filter(({ key, revision }) => {
    const entry = stored.get(key);
    return entry?.revision !== revision || entry.value !== JSON.stringify(key);
  });
  assert.deepEqual(lost.slice(0, 5), [], `${member.name} has lost ${lost.length} writes`);
}

/** The member has the imported keys, and enforces the schema. */
async function checkIntent({ clients, intent }: Operator, member: Member): Promise<void> {
  const entries = await eventually(() => clients.app.grpc(member).namespace(CONFIG).getAll({}));
  assert.deepEqual(
    Object.fromEntries(entries.map(({ key, value }) => [key, value])),
    intent.config,
  );
  for (const api of APIS) {
    const isAccepted = (value: number): Promise<boolean> =>
      eventually(() =>
        api.put(clients.app, member, `${SETTINGS}size`, String(value)).then(
          () => true,
          (error: unknown) => (isRejection(error) ? false : Promise.reject(error as Error)),
        ),
      );
    const results = [await isAccepted(intent.maximum), await isAccepted(intent.maximum + 1)];
    assert.deepEqual(results, [true, false], `${member.name} has another schema in ${api.name}`);
  }
}

async function checkIntruders({ clients }: Operator, member: Member): Promise<void> {
  const attempts = [...clients.intruders].flatMap((intruder) =>
    (intruder.apis ?? APIS).map((api) => clients.intrude(intruder, api, member)),
  );
  await Promise.all(attempts);
}

/** The watcher's copy has the stored keys, and none that a restore has undone. */
async function checkWatcher({ clients }: Operator): Promise<void> {
  const { entries, revision } = await eventually(() => clients.etcd.list({ prefix: WRITES }));
  const stored = new Set(entries.map(({ key }) => key));
  await eventually(() => {
    const watched = [...clients.watched].filter(([, at]) => at <= revision).map(([key]) => key);
    const different = [...stored.symmetricDifference(new Set(watched))];
    assert.equal(different.length, 0, `the watcher differs in ${different.slice(0, 5).join()}`);
  });
}

async function checkQueue({ clients }: Operator): Promise<void> {
  const pushed = new Set(clients.undelivered);
  await eventually(() => assert.ok(pushed.isDisjointFrom(clients.undelivered), "an item is lost"));
}

async function checkAudit({ clients, cluster }: Operator): Promise<void> {
  const denials = clients.denials.splice(0);
  await eventually(() => {
    for (const member of cluster.members) {
      const records = member.auditLog.split("\n").filter((line) => line.includes('"denied":true'));
      const missing = denials
        .filter((denial) => denial.member === member)
        .map(({ tag }) => tag)
        .filter((tag) => !records.some((record) => record.includes(tag)));
      assert.equal(missing.length, 0, `${member.name} has not audited ${missing.join()}`);
    }
  });
}
