/** The requests and the choice of members of the clients that search for stale reads. */

import { latin1ToBytes, prefixEnd, type SeededRandom } from "@kvorum/base";
import { etcdserverpb as pb } from "@kvorum/proto";
import { defaultWorkloadPrefix } from "@kvorum/testkit";
import type { Network } from "../environment/network.ts";
import type { ClientOptions } from "./client.ts";
import type { SimulatedMember } from "./cluster.ts";

const PREFIX = latin1ToBytes(defaultWorkloadPrefix);

/** Linearizable ranges and read-only transactions. The client streams some of the ranges. */
export function readWorkload(random: SeededRandom): ClientOptions["workload"] {
  const key = () => latin1ToBytes(`${defaultWorkloadPrefix}${random.below(10)}`);
  const range = (): pb.RangeRequest => ({
    ...pb.createRangeRequest(),
    ...(random.chance(1, 2) ? { key: key() } : { key: PREFIX, rangeEnd: prefixEnd(PREFIX) }),
    ...random.pick([{}, { limit: 2 }, { countOnly: true }, { keysOnly: true }]),
  });
  // One linearizable range makes the whole transaction linearizable.
  const branch = (): pb.RequestOp[] =>
    random.pick([[false], [true, false]]).map((serializable) => ({
      ...pb.createRequestOp(),
      requestRange: { ...range(), serializable },
    }));
  const txn = (): pb.TxnRequest => ({
    compare: random.chance(1, 2) ? [] : [{ ...pb.createCompare(), key: key() }],
    success: branch(),
    failure: branch(),
  });
  return {
    next: () => ({
      kind: "call",
      call: random.chance(1, 2)
        ? { method: "Range", request: range() }
        : { method: "Txn", request: txn() },
    }),
    ended: () => {},
  };
}

/** Selects the members that have applied less than another one, or cannot receive from it. */
export function laggingMembers(
  members: readonly SimulatedMember[],
  network: Network,
): SimulatedMember[] {
  return members.filter((one) =>
    members.some(
      (other) =>
        one.member!.store.appliedIndex < other.member!.store.appliedIndex ||
        network.isCut(other.name, one.name),
    ),
  );
}
