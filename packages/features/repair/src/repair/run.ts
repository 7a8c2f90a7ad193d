/** `kvorum repair`: examines a stopped member, chooses the plan that loses least, and applies it. */

import { existsSync } from "node:fs";
import { hasArchive, setting } from "@kvorum/archive";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import { type Block, defineRun, type Session } from "@kvorum/feature-kit/command";
import { planRecovery, type RecoveryIntent } from "@kvorum/member";
import {
  type Examination,
  lockDatabase,
  RunningMemberError,
  readStoreFacts,
  StoppedFiles,
  type StoreFacts,
  wrapExpectedError,
} from "@kvorum/offline";
import { type Member, memberIdText } from "@kvorum/store";
import { databaseSources } from "../go/database-sources.ts";
import { completeGoSource, releaseOf } from "../go/go-plan.ts";
import { limitHeapGrowth } from "../go/heap-growth.ts";
import { numbered } from "../recover/advice.ts";
import { randomId } from "../recover/conversion.ts";
import { examineWithProgress } from "../recover/long-work.ts";
import { versionObjection } from "../recover/objection.ts";
import { peerTable, probePeers } from "../recover/peers.ts";
import { findSources } from "../sources/find-sources.ts";
import { readAuth } from "../sources/partial-auth.ts";
import { preview } from "../sources/preview.ts";
import type { Source } from "../sources/source.ts";
import { requireAuthKept } from "./lost-auth.ts";
import { checkTarget, writeRepaired } from "./new-directory.ts";
import {
  applyFlags,
  formatLosses,
  isGoFormat,
  type OutputFormat,
  readOutputFormat,
  returnToGo,
} from "./output-format.ts";
import { choosePlan, type Evidence, needsSources, type Plan } from "./plan.ts";
import {
  describeDamage,
  describeLosses,
  describeMember,
  describePlan,
  describeProof,
  describeResult,
  labeled,
  laterRevisions,
  ONLY_ONE,
  RISKS,
  stepsAfterRepair,
  stepsIfGoFails,
  summarizeLosses,
} from "./report.ts";

export const run = defineRun(async (session) => {
  const { flags } = session;
  const [path, out] = [flags.string("data-dir"), flags.string("out")];
  if (path === "") throw badArguments("--data-dir is required");
  if (flags.bool("apply") && out === "")
    throw badArguments("--apply requires --out, the new data directory");
  const format = readOutputFormat(session);
  try {
    using files = new StoppedFiles(path, setting(session, "wal-dir"));
    requireData(files, session);
    files.lock();
    if (files.isGo) limitHeapGrowth();
    if (files.format === "go" && !files.hasWal) await requireGoStopped(files, session);
    if (out !== "") checkTarget(files, out, format);
    await repair(session, files, out, format);
  } catch (error) {
    throw wrapExpectedError(error);
  }
});

function requireData(
  { layout: { path, memberDirectory }, isGo }: StoppedFiles,
  { flags }: Session,
): void {
  if (!existsSync(memberDirectory))
    throw new CommandError(ExitCode.Error, `${path} is not the data directory of a member`);
  if (!isGo && flags.string("from-snapshot") !== "")
    throw badArguments(
      "--from-snapshot is for the data of Go etcd; pass Kvorum's backup with --from",
    );
  if (!isGo && flags.bool("rewrite"))
    throw badArguments("--rewrite is for the data of Go etcd; for Kvorum's, see 'kvorum recover'");
}

/** Without a WAL in the expected place, only the lock on its database shows that Go etcd is running. */
async function requireGoStopped(
  { layout: { bboltFile: path } }: StoppedFiles,
  { terminal }: Session,
) {
  const lock = await lockDatabase({ path, kind: "shared", terminal, timeoutNs: 1n });
  if (lock === null) throw new RunningMemberError();
  lock.release();
}

function requireSupportedVersion({ membership }: StoreFacts): void {
  const objection = versionObjection(membership.clusterVersion);
  if (objection !== null) throw new CommandError(ExitCode.Error, objection);
}

/** The examined member and the requested output, which the steps of a repair share. */
interface Repair {
  readonly session: Session;
  readonly files: StoppedFiles;
  readonly found: Examination;
  readonly out: string;
  readonly format: OutputFormat;
  /** The release of Go etcd that wrote the files: null if it is unknown, and undefined for Kvorum. */
  readonly origin: ReturnType<typeof releaseOf> | undefined;
}

/** A plan that this command can apply. */
interface Salvage {
  readonly source: Source;
  readonly json: object;
  /** Returns the report, with `next` as the operator's next step. */
  readonly describe: (next: string) => Block[];
}

async function repair(
  session: Session,
  files: StoppedFiles,
  out: string,
  wanted: OutputFormat,
): Promise<void> {
  const { flags } = session;
  const task = await examine(session, files, out, wanted);
  const { found } = task;
  const { go, log, damage, suspicion, identity, members } = found;
  // Some releases of Go etcd do not start if the WAL ends in a torn record.
  const rewrites = flags.bool("rewrite") || (go !== null && log.isTorn && flags.bool("apply"));
  const isDamaged = damage.length > 0 || rewrites;
  if (!isDamaged && suspicion === null) return adviseStart(task, []);

  const local = localMember(session, found);
  const peers = await probePeers(session, {
    clusterId: identity?.clusterId ?? null,
    memberId: local.id,
    members: members.list,
  });
  const chosen = await findPlan(task, { isDamaged, local, peers });
  if (chosen.kind === "start") {
    return adviseStart(
      task,
      peers,
      "The others may need its vote. If it exits again although they have a quorum, run this command again.",
    );
  }
  if (chosen.kind !== "salvage") {
    session.print({ ...findingsJson(found), peers, plan: chosen }, [
      ...describeDamage(found),
      ...describeCluster(found, peers),
      "Plan:",
      ...numbered(chosen.steps),
    ]);
    throw new CommandError(ExitCode.Error, `nothing was changed: ${chosen.reason}`);
  }

  const salvage = await previewSalvage(task, peers, chosen);
  if (flags.bool("apply")) return await applySalvage(task, local, salvage);
  const more = applyFlags(wanted, task.origin);
  session.print(salvage.json, [
    ...salvage.describe(`Run this command again with: ${more}`),
    `Nothing was changed. To repair the member, add: ${more}`,
  ]);
}

async function examine(
  session: Session,
  files: StoppedFiles,
  out: string,
  wanted: OutputFormat,
): Promise<Repair> {
  const found = await examineWithProgress(session, files);
  const { go, conflict } = found;
  const origin = go === null ? undefined : releaseOf(go);
  const format = wanted.isSnapshot
    ? { ...wanted, release: wanted.release ?? origin ?? null }
    : wanted;
  if (conflict !== null && found.damage.length === 0)
    throw new CommandError(ExitCode.Error, conflict);
  if (found.store !== null) requireSupportedVersion(found.store);
  return { session, files, found, out, format, origin };
}

function findingsJson({ damage, harmless, suspicion, highest }: Examination): object {
  return { repaired: false, damage, harmless, suspicion, lastKnownIndex: highest.index };
}

function describeCluster(found: Examination, peers: Evidence["peers"]): Block[] {
  return [...describeMember(found), ...(peers.length > 0 ? ["", peerTable(peers), ""] : [])];
}

function adviseStart(
  { session, found, out }: Repair,
  peers: Evidence["peers"],
  ...notes: string[]
): void {
  const { go } = found;
  const steps = go === null ? [] : stepsIfGoFails(found);
  session.print(
    { ...findingsJson(found), plan: { kind: "start", ...(go === null ? {} : { steps }) } },
    [
      ...describeDamage(found),
      ...describeCluster(found, peers),
      ...labeled("Plan", ["Start the member as it is.", ...notes, ...steps]),
    ],
  );
  // A script must not continue with an empty directory, in which a member would bootstrap.
  if (session.flags.bool("apply"))
    throw new CommandError(ExitCode.Error, `there is nothing to repair, so ${out} was not written`);
}

async function findPlan(
  { session, files, found }: Repair,
  known: Pick<Evidence, "isDamaged" | "local" | "peers">,
): Promise<Plan<Source>> {
  const { flags } = session;
  const { go, members, committed, highest } = found;
  const evidence = {
    ...known,
    members,
    committed,
    highest,
    areOthersLost: flags.bool("others-lost"),
    hasArchive: hasArchive(session) || flags.string("from-snapshot") !== "",
    isGo: go !== null,
  };
  const goStores = () => (go === null ? undefined : databaseSources(session, files, found, go));
  const sources = needsSources(evidence) ? await findSources(session, found, await goStores()) : [];
  return choosePlan(evidence, sources);
}

/** Determines what the plan keeps and loses. */
async function previewSalvage(
  { session, found, format }: Repair,
  peers: Evidence["peers"],
  chosen: Extract<Plan<Source>, { kind: "salvage" }>,
): Promise<Salvage> {
  const { go, log } = found;
  const { source, options } = chosen;
  const choice = go === null ? source : await completeGoSource(session, go, log, source);
  const keptIndex = choice.reach.index;
  const result = await preview(session, choice, log);
  const proved = choice.proved ?? {
    index: choice.isEndUnchecked ? null : keptIndex,
    revision: result?.revision ?? null,
  };
  const losses = describeLosses(found, {
    ...choice,
    losses: [
      ...choice.losses,
      ...laterRevisions(found, choice, result),
      ...(choice.lacksV2Keys ? [] : formatLosses(format)),
    ],
  });
  if (peers.length > 0) losses.push("Any writes that only the other members held.");
  const warnings = chosen.hasOtherVoters ? [ONLY_ONE, ...RISKS] : RISKS;
  const { kind, uncertainKeys = [], caveats = [] } = choice;
  const plan = {
    kind,
    keptIndex,
    keysCount: result?.keysCount ?? null,
    proved,
    losses,
    uncertainKeys,
    caveats,
    options,
    warnings,
  };
  const summary = summarizeLosses(choice, losses, result);
  const describe = (next: string): Block[] => [
    ...describeDamage(found),
    ...labeled("Result", [describeResult(result)]),
    ...labeled("Loses", summary),
    ...labeled("Next", [next]),
    "",
    ...describeCluster(found, peers),
    ...labeled("Plan", [describePlan(choice)]),
    // After a gap, most later writes are still there, so the proved revision would mislead.
    ...(summary === losses
      ? labeled("Proved", [describeProof(proved)])
      : labeled("Details", losses)),
    ...labeled("Caveats", caveats),
    ...labeled("Options", options),
    "",
    ...warnings,
    "",
  ];
  return { source: choice, json: { ...findingsJson(found), peers, plan }, describe };
}

async function applySalvage(
  { session, files, found, out, format, origin }: Repair,
  local: Member,
  { source, json, describe }: Salvage,
): Promise<void> {
  const intent = intentOf(found, local, source);
  const target = { files, out, source, log: found.log, intent, format };
  const isAuthEnabled = await writeRepaired(session, target, (store) => {
    // The log or the backup may have raised the version.
    requireSupportedVersion(readStoreFacts(store));
    if (!session.flags.bool("disable-auth")) requireAuthKept(found, source, store);
    return readAuth(store).mayBeEnabled;
  });
  const memberId = memberIdText(intent.newMemberId);
  const steps = stepsAfterRepair(files, out, format);
  session.print({ ...json, repaired: true, memberId, out, isAuthEnabled }, [
    ...describe(steps[0]!),
    `Repaired: ${out} ${format.isSnapshot ? "is a snapshot file" : `holds member ${memberId}`}. Authentication is ${isAuthEnabled ? "on" : "OFF"}.`,
    ...numbered([
      ...(origin === undefined || isGoFormat(format) ? [] : [returnToGo(origin, out)]),
      ...steps,
    ]),
  ]);
}

function localMember(
  session: Session,
  { identity, members: { list, isComplete } }: Examination,
): Member {
  const name = setting(session, "name");
  const local = list.find((member) =>
    identity === null ? list.length === 1 || member.name === name : member.id === identity.memberId,
  );
  if (local !== undefined) return local;
  if (identity === null && list.length > 0) {
    throw badArguments(
      `the WAL is missing or unreadable; check --wal-dir, or identify the member with --name: ${list.map((member) => member.name).join(", ")}`,
    );
  }
  if (isComplete) {
    throw new CommandError(
      ExitCode.Error,
      "this member was removed from its cluster, or has never caught up; join it again with an empty directory",
    );
  }
  session.note(
    "Warning: the member's peer URL is lost; after a repair, set it with 'etcdctl member update'",
  );
  return {
    id: identity?.memberId ?? 0n,
    name,
    peerUrls: ["http://localhost:2380"],
    clientUrls: [],
    isLearner: false,
  };
}

function intentOf(
  { identity, highest }: Examination,
  local: Member,
  { reach }: Source,
): RecoveryIntent {
  const last = {
    index: Math.max(highest.index, reach.index),
    term: Math.max(highest.term, reach.term),
  };
  const clusterId = identity?.clusterId ?? randomId();
  return planRecovery(
    {
      clusterId,
      memberId: local.id,
      members: [local],
      last,
      term: last.term,
      committedIndex: reach.index,
    },
    randomId(),
  );
}
