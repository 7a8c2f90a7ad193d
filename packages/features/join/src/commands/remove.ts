/** `kvorum member remove`. The Helm chart runs it before it scales a cluster down. */

import { badArguments, CommandError } from "@kvorum/command-kit";
import { defineRun, removeMember, type Session, statusOf } from "@kvorum/feature-kit/command";
import { isServerAbsent } from "@kvorum/net";
import type { etcdserverpb } from "@kvorum/proto";
import { ClientError, cluster, maintenance } from "@kvorum/transport";
import { labelOf, type MemberState, planRemoval } from "./removal-plan.ts";

type Member = etcdserverpb.Member;

const PROBE_TIMEOUT_MS = 5000;

export const run = defineRun(async (session) => {
  const members = await listMembers(session);
  const targets = findTargets(session, members);
  if (targets.size === 0) {
    session.print({ members: [], applied: false }, ["No member to remove."]);
    return;
  }
  const states = await Promise.all(
    members.map((member) => examine(session, member, targets.has(member))),
  );
  const plan = planRemoval(states);
  const isApplied = session.flags.bool("apply");
  const remaining = states.filter(({ isLearner, isTarget }) => !isLearner && !isTarget);
  const tolerated = Math.floor((remaining.length - 1) / 2);
  session.print({ members: plan, applied: isApplied }, [
    { header: ["remove", "id", "role", "health"], rows: plan.map(planRow) },
    `Remaining voters: ${remaining.map(labelOf).join(", ")}. Tolerated failures: ${tolerated}.`,
  ]);
  if (!isApplied) {
    session.note("Nothing was changed. Add --apply to remove these members.");
    return;
  }
  const { client } = await session.etcd();
  for (const target of plan) {
    const member = members[states.indexOf(target)]!;
    if (target.isLeader) await moveLeadership(session, member, remaining[0]!);
    await removeMember(session, client, member.ID);
    session.note(`Removed ${labelOf(target)}.`);
  }
});

function planRow(state: MemberState): string[] {
  const role = state.isLearner ? "learner" : state.isLeader ? "leader" : "follower";
  return [labelOf(state), state.id, role, state.isHealthy ? "healthy" : "unhealthy"];
}

async function listMembers(session: Session): Promise<readonly Member[]> {
  try {
    const { client } = await session.etcd();
    return (await client.unary(cluster.memberList, { linearizable: true })).members;
  } catch (error) {
    const isCallFailure = error instanceof ClientError || error instanceof CommandError;
    if (!isCallFailure || !session.flags.bool("ignore-missing")) throw error;
    // Do not block an upgrade that repairs a cluster, unless the upgrade also stops a running
    // member.
    const absent = await Promise.all(
      session.args.map((url) => isServerAbsent(url, { timeoutMs: PROBE_TIMEOUT_MS })),
    );
    if (absent.includes(false)) throw error;
    session.note(`Cannot list the members (${error.message}), but none of the given ones runs.`);
    return [];
  }
}

function findTargets({ args, flags }: Session, members: readonly Member[]): Set<Member> {
  const targets = new Set<Member>();
  for (const text of args) {
    const matches = members.filter(({ ID, name, peerURLs }) =>
      [ID.toString(16), name || null, ...peerURLs].includes(text),
    );
    if (matches.length > 1) throw badArguments(`several members are named "${text}"; pass an ID`);
    if (matches.length === 1) targets.add(matches[0]!);
    else if (!flags.bool("ignore-missing")) throw badArguments(`no member matches "${text}"`);
  }
  return targets;
}

async function examine(session: Session, member: Member, isTarget: boolean): Promise<MemberState> {
  const { ID, isLearner, name } = member;
  const leader = (await statusOf(session, member))?.leader ?? 0n;
  const id = ID.toString(16);
  return { id, name, isLearner, isLeader: leader === ID, isHealthy: leader !== 0n, isTarget };
}

/**
 * Transfers leadership to `successor`. Otherwise, removing the leader would leave the cluster
 * waiting for an election timeout.
 */
async function moveLeadership(session: Session, leader: Member, successor: MemberState) {
  const { client } = await session.lazyEtcd({ endpoints: leader.clientURLs });
  try {
    await client.unary(maintenance.moveLeader, { targetID: BigInt(`0x${successor.id}`) });
  } catch (error) {
    if (!(error instanceof ClientError) || error.code !== "NotLeader") throw error;
  }
}
