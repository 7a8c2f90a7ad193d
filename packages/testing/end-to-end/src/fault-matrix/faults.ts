/** The faults of the matrix. Each one resolves after it has been healed. */

import { randomBytes } from "node:crypto";
import type { Etcd } from "@kvorum/library";
import {
  type ClusterMember,
  type NamespaceNetwork,
  pause,
  SystemCallFaults,
  until,
} from "@kvorum/testkit";

/** Longer than the TTL of the leases. */
const FAULT_MS = 14_000;
const QUORUM_LOSS_MS = 6000;
const SNAPSHOT_OUTAGE_MS = 4500;
const SLOW_LINK_BYTES_PER_SECOND = 500_000;
const BULK_VALUE_BYTES = 250_000;
/** The time that one such value takes on the slow link, with packet headers and the other traffic. */
const BULK_TRANSFER_MS = 550;

/** The indexes of the members in the network. */
const VICTIM = 0;
const OTHERS = [1, 2];

export interface FaultTarget {
  readonly network: NamespaceNetwork;
  readonly victim: ClusterMember;
  readonly others: readonly ClusterMember[];
  /** A client of a healthy member. */
  readonly admin: Etcd;
}

export interface Fault {
  readonly name: string;
  readonly flags?: readonly string[];
  /** A restart invalidates simple tokens, and a client with a fixed token cannot log in again. */
  readonly needsSignedTokens?: boolean;
  /** Runs before the clients start. */
  prepare?(target: FaultTarget): Promise<void>;
  run(target: FaultTarget): Promise<void>;
}

export interface Cell {
  readonly name: string;
  readonly fault: Fault;
  readonly role: "follower" | "leader";
}

const FAULTS: readonly Fault[] = [
  {
    name: "killed",
    needsSignedTokens: true,
    async run({ victim }) {
      await victim.kill();
      await pause(FAULT_MS);
      victim.launch();
    },
  },
  { name: "frozen", run: ({ victim }) => freeze([victim], FAULT_MS) },
  networkFault("cut off", (network) => network.cut([VICTIM], OTHERS)),
  networkFault("one-way link", (network) => {
    for (const to of OTHERS) network.cutOneWay({ from: VICTIM, to });
  }),
  {
    name: "slow link",
    prepare: async ({ network }) => network.throttle(VICTIM, SLOW_LINK_BYTES_PER_SECOND),
    async run({ network, admin }) {
      // A burst puts a follower 3.5 s behind, and further writes at the link's rate keep it there.
      const startMs = performance.now();
      for (let dueMs = -3000; performance.now() - startMs < FAULT_MS; dueMs += BULK_TRANSFER_MS) {
        await pause(Math.max(0, startMs + dueMs - performance.now()));
        await Promise.allSettled([putBulk(admin, "bulk")]);
      }
      network.heal();
    },
  },
  {
    name: "stalled disk",
    async run({ victim }) {
      const effect = `delay_exit=${2 * FAULT_MS * 1000}`;
      const tracer = await SystemCallFaults.attach(victim.pid!, {
        calls: "fsync,fdatasync",
        effect,
      });
      await pause(FAULT_MS);
      await tracer.detach();
    },
  },
  networkFault("packet loss", (network) => network.lose(20, VICTIM), 2 * FAULT_MS),
  {
    name: "snapshot",
    flags: ["--snapshot-count=40", "--snapshot-catchup-entries=100"],
    async prepare({ network, admin }) {
      for (let index = 0; index < 10; index++) await putBulk(admin, `bulk/${index}`);
      network.throttle(VICTIM, SLOW_LINK_BYTES_PER_SECOND);
    },
    async run({ network, victim, admin }) {
      const logStart = victim.output.length;
      network.refuse(VICTIM);
      const [outage, elapsed] = [pause(SNAPSHOT_OUTAGE_MS), pause(FAULT_MS)];
      // Write as soon as there is a leader, so that the writes do not prolong the outage.
      await admin.get("filler");
      await Promise.all([
        outage,
        Promise.allSettled(Array.from({ length: 140 }, () => admin.put("filler", ""))),
      ]);
      network.accept(VICTIM);
      await elapsed;
      network.heal();
      await until(() => victim.output.includes("applied snapshot", logStart), {
        what: "a snapshot",
        limitMs: 30_000,
        intervalMs: 250,
      });
    },
  },
  { name: "quorum loss", run: ({ others }) => freeze(others, QUORUM_LOSS_MS) },
];

export const CELLS: readonly Cell[] = FAULTS.flatMap((fault) =>
  (["follower", "leader"] as const).map((role) => ({
    name: `${role}: ${fault.name}`,
    fault,
    role,
  })),
);

function networkFault(
  name: string,
  inject: (network: NamespaceNetwork) => void,
  durationMs = FAULT_MS,
): Fault {
  return {
    name,
    async run({ network }) {
      inject(network);
      await pause(durationMs);
      network.heal();
    },
  };
}

async function freeze(members: readonly ClusterMember[], durationMs: number): Promise<void> {
  for (const member of members) member.pause();
  await pause(durationMs);
  for (const member of members) member.resume();
}

function putBulk(admin: Etcd, key: string): Promise<unknown> {
  return admin.bytes().put(key, randomBytes(BULK_VALUE_BYTES));
}
