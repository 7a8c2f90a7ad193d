/**
 * Replaces a voter while other faults are active. Any request may fail or lose its response, so each
 * step is retried until the member list shows its result.
 */

import type { Random } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import { type Cluster, type ClusterMember, messageOf, pause } from "@kvorum/testkit";
import type { FaultScene } from "./fault-schedule.ts";

type MemberList = readonly etcdserverpb.Member[];

interface Step {
  readonly method: string;
  readonly request: object;
  readonly isDone: (list: MemberList) => boolean;
}

const TIMEOUT_MS = 3_000;
const RETRY_MS = 200;
/** Longer than the faults of one cluster last. */
const STEP_LIMIT_MS = 240_000;

/**
 * Adds a learner, promotes it, and removes a random voter.
 * @param voters - the members that other faults may hit. This function keeps the list current.
 */
export async function replaceMember(
  { cluster, load }: FaultScene,
  voters: ClusterMember[],
  random: Random,
): Promise<void> {
  const joiner = await cluster.prepareMember(voters[0]!.command);
  const entryIn = (list: MemberList) => list.find(({ peerURLs }) => peerURLs[0] === joiner.peerUrl);
  const change = (method: string, request: object, isDone: (list: MemberList) => boolean) =>
    changeUntil(() => voters[random.below(voters.length)]!, { method, request, isDone });

  const learner = { peerURLs: [joiner.peerUrl], isLearner: true };
  const added = await change("MemberAdd", learner, (list) => entryIn(list) !== undefined);
  joiner.id = entryIn(added)!.ID;
  joiner.bootstrap = { initialCluster: initialCluster(cluster), state: "existing" };
  await change("MemberPromote", { ID: joiner.id }, (list) => {
    // A new member exits if it cannot reach the cluster at its first start.
    if (joiner.pid === null) joiner.launch();
    return !entryIn(list)!.isLearner;
  });
  voters.push(joiner);
  load.addMember(joiner);

  const leaver = voters.splice(random.below(voters.length - 1), 1)[0]!;
  await change("MemberRemove", { ID: leaver.id }, (list) =>
    list.every(({ ID }) => ID !== leaver.id),
  );
  leaver.isRemoved = true;
  await leaver.kill();
  await load.removeMember(leaver);
}

function initialCluster({ present }: Cluster): string {
  return present.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
}

async function changeUntil(pickMember: () => ClusterMember, step: Step): Promise<MemberList> {
  const deadlineMs = performance.now() + STEP_LIMIT_MS;
  let lastError = "none";
  while (performance.now() < deadlineMs) {
    try {
      const members = await attempt(pickMember(), step);
      if (members !== null) return members;
    } catch (error) {
      lastError = messageOf(error);
      await pause(RETRY_MS);
    }
  }
  throw new Error(`${step.method} had no effect; last error: ${lastError}`);
}

/** Returns the member list if it shows the step's result. Otherwise sends the request and returns null. */
async function attempt(member: ClusterMember, step: Step): Promise<MemberList | null> {
  using client = await member.connect();
  const invoke = <T>(method: string, request: object) =>
    client.invoke<T>(`Cluster/${method}`, request, { timeoutMs: TIMEOUT_MS });
  const { members } = await invoke<{ members: MemberList }>("MemberList", { linearizable: true });
  if (step.isDone(members)) return members;
  await invoke(step.method, step.request);
  return null;
}
