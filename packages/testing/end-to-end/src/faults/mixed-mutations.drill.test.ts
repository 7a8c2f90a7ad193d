/**
 * Sends mutated requests to the Kvorum members of a mixed cluster. Whatever enters the log must
 * neither stop the Go member nor have another effect there.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { seedSetting, testSeed } from "@kvorum/base/testing";
import { etcdserverpb, GrpcStatus } from "@kvorum/proto";
import {
  type ClusterMember,
  clusterPrograms,
  etcdMethod,
  skipWithoutPrograms,
  withCluster,
} from "@kvorum/testkit";
import { type AnyMessage, damaged, randomMessage } from "./any-message.ts";
import { encodeMutated } from "./wire-mutations.ts";

const SEED = testSeed(4);
const ROUNDS = 30;
const REQUESTS_PER_ROUND = 100;
const KEYS = ["a", "b", "c", "d"];

/** Valid requests for the methods that propose the client's bytes. */
function validRequests(random: SeededRandom): readonly (readonly [string, AnyMessage])[] {
  const key = (): string => random.pick(KEYS);
  const [user, role] = [key(), key()];
  const put = (): AnyMessage => ({ key: key(), value: key() });
  const operation = (): AnyMessage =>
    random.pick<AnyMessage>([
      { request_put: put() },
      { request_delete_range: { key: key() } },
      { request_range: { key: key() } },
      { request_txn: { success: [{ request_put: put() }] } },
    ]);
  const compare = [{ key: key(), result: 1, version: random.below(2) }];
  const txn = { compare, success: [operation()], failure: [operation()] };
  return [
    ...Array.from({ length: 4 }, () => ["KV/Put", put()] as const),
    ...Array.from({ length: 6 }, () => ["KV/Txn", txn] as const),
    ["KV/Put", { ...put(), lease: 1 + random.below(3) }],
    ["KV/DeleteRange", { key: key() }],
    ["KV/Compact", { revision: 2 }],
    ["Lease/LeaseGrant", { TTL: 3600, ID: 1 + random.below(3) }],
    ["Lease/LeaseRevoke", { ID: 1 + random.below(3) }],
    ["Maintenance/Alarm", {}],
    // Auth stays disabled, because the root user does not get the root role.
    ["Auth/AuthEnable", {}],
    ["Auth/AuthDisable", {}],
    ["Auth/AuthStatus", {}],
    ["Auth/UserAdd", { name: user, options: { no_password: true } }],
    ["Auth/UserChangePassword", { name: user, password: "p" }],
    ["Auth/UserDelete", { name: user }],
    ["Auth/UserGet", { name: user }],
    ["Auth/UserList", {}],
    ["Auth/UserGrantRole", { user, role }],
    ["Auth/UserRevokeRole", { name: user, role }],
    ["Auth/RoleAdd", { name: role }],
    ["Auth/RoleDelete", { role }],
    ["Auth/RoleGet", { role }],
    ["Auth/RoleList", {}],
    ["Auth/RoleGrantPermission", { name: role, perm: { permType: 1, key: key() } }],
    ["Auth/RoleRevokePermission", { role, key: key() }],
  ];
}

function mutatedRequest(random: SeededRandom): { name: string; bytes: Buffer } {
  const [name, valid] = random.pick(validRequests(random));
  const { request } = etcdMethod(name);
  const isRandom = name !== "Auth/UserGrantRole" && random.chance(1, 5);
  const bytes = encodeMutated(request, isRandom ? randomMessage(request, random) : valid, random);
  return { name, bytes: random.chance(1, 10) ? damaged(bytes, random) : bytes };
}

/** Returns the member's users and roles. Each implementation responds from its own store. */
async function accountsOf(member: ClusterMember): Promise<unknown> {
  const client = await member.control();
  const { users } = await client.invoke<etcdserverpb.AuthUserListResponse>("Auth/UserList", {});
  const { roles } = await client.invoke<etcdserverpb.AuthRoleListResponse>("Auth/RoleList", {});
  const details = await Promise.all([
    ...users.map((name) => client.invoke<object>("Auth/UserGet", { name })),
    // Only releases since 3.5 report the implicit permission of the root role.
    ...roles
      .filter((role) => role !== "root")
      .map((role) => client.invoke<object>("Auth/RoleGet", { role })),
  ]);
  return { users, roles, details: details.map((response) => ({ ...response, header: null })) };
}

for (const kind of ["go", "go-3.7"] as const) {
  const kinds = ["kvorum", "kvorum", kind] as const;
  test(`mutated requests have the same effect on a ${kind} member`, {
    skip: skipWithoutPrograms(kinds),
  }, async (t) => {
    t.diagnostic(seedSetting(SEED));
    const random = new SeededRandom(SEED);
    const flags = ["--election-timeout=2500", "--bcrypt-cost=4"];
    await withCluster({ programs: clusterPrograms(kinds), flags }, async (cluster) => {
      const [leader, follower, go] = cluster.members;
      await cluster.moveLeader(leader!);
      const client = await leader!.control();
      // After a compaction at revision 0, etcd 3.7 returns that revision's hash as the current one.
      await client.invoke("KV/Compact", { revision: 1 });
      let succeededCount = 0;
      for (let round = 0; round < ROUNDS; round++) {
        const target = await (round % 2 === 0 ? leader! : follower!).control();
        const requests = Array.from({ length: REQUESTS_PER_ROUND }, () => mutatedRequest(random));
        const responses = await Promise.all(
          requests.map(({ name, bytes }) => target.call(etcdMethod(name).path, bytes)),
        );
        succeededCount += responses.filter(({ status }) => status === 0).length;
        try {
          const timedOut = requests.filter(
            (_, i) => responses[i]!.status === GrpcStatus.DeadlineExceeded,
          );
          assert.deepEqual(timedOut, []);
          const { alarms } = await client.invoke<etcdserverpb.AlarmResponse>(
            "Maintenance/Alarm",
            {},
          );
          for (const alarm of alarms) {
            const action = etcdserverpb.AlarmAction.DEACTIVATE;
            await client.invoke("Maintenance/Alarm", { ...alarm, action });
          }
          assert.deepEqual(await accountsOf(go!), await accountsOf(leader!));
          await cluster.agreement();
        } catch (cause) {
          for (const { name, bytes } of requests) t.diagnostic(`${name} ${bytes.toString("hex")}`);
          throw cause;
        }
      }
      t.diagnostic(`${succeededCount} of ${ROUNDS * REQUESTS_PER_ROUND} requests succeeded`);
      assert.ok(succeededCount > (ROUNDS * REQUESTS_PER_ROUND) / 4);
    });
  });
}
