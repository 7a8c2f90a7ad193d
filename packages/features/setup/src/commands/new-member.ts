/**
 * `kvorum member add` and `kvorum member replace`. The new member's folder is written last, so that
 * member cannot run before all other changes are complete.
 */

import { join, resolve } from "node:path";
import { quoteText } from "@kvorum/base";
import { badArguments, type Run } from "@kvorum/command-kit";
import { isProxyList, type Session } from "@kvorum/feature-kit/command";
import type { Extension } from "@kvorum/server/extension";
import { auth, cluster } from "@kvorum/transport";
import { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { memberFolder } from "../cluster/folders.ts";
import { clientUrl, type Inventory, type Member, peerUrl } from "../cluster/inventory.ts";
import { recordFolders } from "../cluster/key-register.ts";
import * as layout from "../cluster/layout.ts";
import { joinUser } from "../cluster/member-config.ts";
import { parseName } from "../cluster/names.ts";
import { FileBatch, requireUnused } from "../files/file-batch.ts";
import { generatePassword } from "../files/pem-files.ts";
import { withInstaller } from "../host/scripts.ts";
import { type Action, type Context, clusterActions, userDeletion } from "../membership/actions.ts";
import { type ListedMember, observe, presentsKey } from "../membership/observe.ts";
import { rejection, requireDead, requireQuorum } from "../membership/safety.ts";
import {
  joinPasswordOf,
  keysOfMember,
  listenAddressOf,
  parseNewMember,
  settingsOf,
} from "../membership/successor.ts";
import {
  type Change,
  clearUnfinished,
  readUnfinished,
  saveUnfinished,
} from "../membership/unfinished.ts";
import { protectMembers } from "../revocation/member-guard.ts";
import { validFor } from "../x509/validity.ts";
import { checkCaValidity, findCluster } from "./ca-source.ts";
import { listenAddresses } from "./init-options.ts";
import { retireFolder, saveMembers } from "./init-remove.ts";
import { ClusterSettings } from "./init-settings.ts";
import { daysFlag, defineOfflineRun } from "./offline-run.ts";
import { initSteps } from "./platform.ts";
import { isDirectoryOf } from "./revoke.ts";
import { type Step, stepLines } from "./steps.ts";

type Mode = "add" | "replace";

/** What the command line and the directory say. */
interface Request {
  readonly mode: Mode;
  readonly directory: ClusterDirectory;
  readonly member: Member;
  /** The member of this name in the directory. */
  readonly previous: Member | undefined;
  /** The inventory without that member. */
  readonly others: Inventory;
  readonly unfinished: Change | null;
  readonly extensions: readonly Extension[];
}

interface Job extends Request, Context {
  readonly members: readonly ListedMember[];
  /** The cluster's entry for this name: the old member, or the new one after it has started. */
  readonly listed: ListedMember | undefined;
  readonly hasJoinUser: boolean;
}

interface Plan {
  readonly actions: readonly Action[];
  readonly hasJoined: boolean;
}

export function defineNewMember(mode: Mode, extensions: readonly Extension[]): Run {
  return defineOfflineRun(async (session) => {
    const job = await readCluster(session, readRequest(session, mode, extensions));
    const plan = planRerun(job) ?? (await planChange(job));
    const isApplied = session.flags.bool("apply");
    for (const { text, run } of isApplied ? plan.actions : []) {
      session.signal.throwIfAborted();
      session.note(text);
      await run();
    }
    if (isApplied) recordFolders(new ClusterDirectory(job.directory.path));
    report(job, plan, isApplied);
    if (isApplied) clearUnfinished(job.directory.path, job.member.name);
  });
}

function readRequest(session: Session, mode: Mode, extensions: readonly Extension[]): Request {
  const directory = findCluster(session.flags, []) ?? findCluster(session.flags, ["."]);
  if (directory === null) throw badArguments("set --dir to the directory that kvorum init wrote");
  const { path, inventory } = directory;
  initSteps.check(path, inventory);
  const argument = session.args[0]!;
  const name = parseName(argument.split("=")[0]!, layout.RESERVED_NAMES);
  const previous = inventory.members.find((one) => one.name === name);
  if (mode === "replace" && previous === undefined) {
    const names = inventory.members.map((one) => one.name).join(", ");
    throw badArguments(`no member is named ${quoteText(name)}; ${path} has ${names}`);
  }
  const unfinished = readUnfinished(path, name);
  const others = { ...inventory, members: inventory.members.filter((one) => one !== previous) };
  const member = parseNewMember(argument, others, unfinished?.member ?? previous);
  return { mode, directory, member, previous, others, unfinished, extensions };
}

async function readCluster(session: Session, request: Request): Promise<Job> {
  const { directory, member, previous } = request;
  const { client } = await session.etcd();
  // These reads need the root role and a quorum.
  const { users } = await client.unary(auth.userList, {});
  const { members } = await client.unary(cluster.memberList, { linearizable: true });
  if (isProxyList(members)) {
    throw rejection("a gRPC proxy hides the members. Set --endpoints to the members.");
  }
  if (!(await isDirectoryOf(session, directory, members))) {
    throw rejection(`the endpoints are not those of the cluster in ${directory.path}`);
  }
  const [listed, ...more] = members.filter(({ name, peerURLs }) =>
    name === "" ? previous && peerURLs.includes(peerUrl(previous)) : name === member.name,
  );
  if (more.length > 0) throw rejection(`several members of the cluster match ${member.name}`);
  const holder = members.find((one) => one !== listed && one.peerURLs.includes(peerUrl(member)));
  if (holder !== undefined) {
    const label = holder.name || holder.ID.toString(16);
    throw rejection(`the member ${label} has the peer URL ${peerUrl(member)}`);
  }
  const hasJoinUser = users.includes(joinUser(member));
  return { ...request, session, client, members, listed, hasJoinUser };
}

/** Returns null unless an earlier run has written the folder that this run would write. */
function planRerun(job: Job): Plan | null {
  const { directory, member, previous, listed, hasJoinUser, unfinished } = job;
  if (previous?.host !== member.host) return null;
  if (settingsOf(directory, previous)["join-delete-user"] !== true) return null;
  const isWritten = unfinished?.password === joinPasswordOf(directory, member.name);
  if (unfinished !== null && !isWritten) return null;
  if (listed === undefined || listed.isLearner) {
    const written = listenAddressOf(directory, previous) ?? member.host;
    const isCorrected = job.session.flags.isChanged("listen") && listenAddress(job) !== written;
    return hasJoinUser && !isCorrected ? { actions: [], hasJoined: false } : null;
  }
  // Once the new member has joined and the run has finished, `replace` refers to that member.
  if (job.mode === "replace" && !isWritten) return null;
  return joinedPlan(job);
}

/** A member on an earlier release does not delete its temporary user. */
function joinedPlan(job: Job): Plan {
  const actions = job.hasJoinUser ? [userDeletion(job, joinUser(job.member))] : [];
  return { actions, hasJoined: true };
}

async function planChange(job: Job): Promise<Plan> {
  const { session, directory, member, previous, listed, unfinished } = job;
  // While the cluster lists the old member, an interrupted run has changed nothing.
  const isWritten = unfinished?.password === joinPasswordOf(directory, member.name);
  const resumed = listed === undefined && !isWritten ? unfinished : null;
  if (job.mode === "add" && resumed === null) {
    if (previous !== undefined || listed !== undefined) {
      throw badArguments(
        `the cluster already has a member named ${member.name}; if it is dead, run kvorum member replace ${member.name}`,
      );
    }
    requireUnused(join(directory.path, member.name), "move it aside, or choose another name");
  }
  const oldKeys = job.mode === "add" || resumed ? [] : keysOfMember(directory, member.name);
  const oldKeyIds = resumed?.oldKeyIds ?? oldKeys.map(({ keyId }) => keyId);
  const remaining = job.members.filter((one) => one !== listed);
  const [old, isListening, ...others] = await Promise.all([
    listed && observe(session, listed),
    // A member that the cluster has removed matters only if it occupies the successor's address.
    presentsKey(session, peerUrl(listed && previous ? previous : member), oldKeyIds),
    ...remaining.map((one) => observe(session, one)),
  ]);
  const isOwnJoin = previous && settingsOf(directory, previous)["join-delete-user"] === true;
  if (old?.responds && !old.isLearner && isOwnJoin && job.hasJoinUser) return joinedPlan(job);
  if (isListening) throw rejection(`${member.name} responds. Stop it first.`);
  requireQuorum(others);
  if (old !== undefined) requireDead(old, others);
  await protectMembers(session, { client: job.client, members: remaining, directory }, oldKeys);

  const change: Change = {
    oldId: old?.id ?? null,
    oldKeyIds,
    member,
    listen: listenAddress(job),
    password: generatePassword(),
  };
  const record = {
    text: `Record this change in ${join(directory.path, layout.UNFINISHED_FOLDER)}.`,
    run: () => {
      recordFolders(directory);
      saveUnfinished(directory.path, change);
    },
  };
  const actions = [record, ...clusterActions(job, change), await folderAction(job, change)];
  return { actions, hasJoined: false };
}

/** A successor at the same address listens as its predecessor did. */
function listenAddress({ session, directory, member, previous, unfinished }: Job): string | null {
  const given = listenAddresses(session.flags, directory.inventory.isLocal, [member]);
  if (given.has(member.name)) return given.get(member.name)!;
  if (unfinished?.member.host === member.host) return unfinished.listen;
  return previous?.host === member.host ? listenAddressOf(directory, previous) : null;
}

/** Builds the folder in memory, so that a missing CA key or a bad setting stops the plan. */
async function folderAction(job: Job, { member, listen, password }: Change): Promise<Action> {
  const { session, directory, previous, others } = job;
  const { path: out, inventory: before } = directory;
  const unchanged = { set: {}, unset: [], files: new Map() };
  const settings = new ClusterSettings(session, out, before, job.extensions, unchanged);
  const members = previous
    ? before.members.map((one) => (one === previous ? member : one))
    : [...before.members, member];
  const inventory = { ...settings.inventory, members };
  const validity = validFor(daysFlag(session.flags), session.terminal.wallMs());
  const [client, peer] = [directory.ca("client"), directory.ca("peer")];
  for (const ca of [client, peer]) checkCaValidity(session, ca, validity);
  const joining = { via: others.members, replaces: "", isUnattended: true };
  const plan = { directory: resolve(out), inventory, member, listen, joining };
  const folder = withInstaller(plan, {
    ...settings.complete(await memberFolder(plan, { client: client.ca, peer: peer.ca }, validity)),
    [layout.JOIN_PASSWORD_FILE]: `${password}\n`,
  });
  const moved = previous ? `, and move the old one to ${join(out, layout.REPLACED_FOLDER)}` : "";
  return {
    text: `Write the folder ${join(out, member.name)} for ${clientUrl(member)}${moved}.`,
    run: () => {
      using batch = new FileBatch();
      retireFolder(batch, out, member.name);
      saveMembers(batch, out, inventory);
      batch.createFolder(join(out, member.name), folder);
      batch.commit();
    },
  };
}

function report(job: Job, { actions, hasJoined }: Plan, isApplied: boolean): void {
  const { session, directory, member } = job;
  const plan = actions.map(({ text }) => text);
  const isPending = !isApplied && plan.length > 0;
  const steps = isPending || hasJoined ? [] : startSteps(job);
  const folder = join(directory.path, member.name);
  const result = hasJoined
    ? `${member.name} has joined, and is a voter.`
    : `${folder} is ready. Once started, ${member.name} joins as a learner, and votes when it has caught up.`;
  const urls = { clientUrl: clientUrl(member), peerUrl: peerUrl(member) };
  session.print(
    { member: { name: member.name, folder, ...urls }, plan, applied: isApplied, hasJoined, steps },
    isPending ? plan : [result, ...stepLines(steps)],
  );
  if (isPending) session.note("Nothing was changed. Add --apply to carry out this plan.");
}

function startSteps({ mode, directory, member, previous }: Job): Step[] {
  const { path, inventory } = directory;
  const note = (text: string): Step => ({ text, commands: [] });
  const isMoved = previous?.host !== member.host;
  return [
    ...(mode === "replace" && !inventory.isLocal
      ? [note(`If you reuse the old host, stop its member, and move ${layout.DATA_DIR} aside.`)]
      : []),
    ...initSteps.start(path, inventory, [member]),
    ...(isMoved ? [note(`Add ${clientUrl(member)} to the applications' endpoints.`)] : []),
  ];
}
