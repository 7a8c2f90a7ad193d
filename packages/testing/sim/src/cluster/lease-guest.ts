/**
 * The requests of a client that uses other clients' leases. The other clients attach only keys that
 * they may write, so they hardly ever lack the permission for a lease's keys.
 */

import { latin1ToBytes, type SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { type Call, defaultWorkloadPrefix } from "@kvorum/testkit";
import type { ClientOptions } from "./client.ts";
import type { SimulatedCluster } from "./cluster.ts";

export function leaseGuestWorkload(
  client: number,
  cluster: SimulatedCluster,
  random: SeededRandom,
): ClientOptions["workload"] {
  let writesCount = 0;
  const call = (): Call => {
    const lessor = cluster.leader()?.member?.store.lessor;
    const leases = lessor?.list().filter((id) => lessor.keysCount(id) > 0) ?? [];
    const ID = leases.length === 0 ? 0n : random.pick(leases);
    const roll = random.below(10);
    if (ID === 0n || roll < 3) {
      const key = latin1ToBytes(`${defaultWorkloadPrefix}${random.below(10)}`);
      const value = latin1ToBytes(`${client}.${writesCount++} `);
      return {
        method: "Put",
        request: { ...etcdserverpb.createPutRequest(), key, value, lease: ID },
      };
    }
    if (roll < 6) return { method: "LeaseKeepAlive", request: { ID } };
    if (roll < 9) return { method: "LeaseTimeToLive", request: { ID, keys: true } };
    return { method: "LeaseRevoke", request: { ID } };
  };
  return { next: () => ({ kind: "call", call: call() }), ended: () => {} };
}
