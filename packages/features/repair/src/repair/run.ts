/** `kvorum repair`: examines a stopped member, chooses the plan that loses least, and applies it. */

import { existsSync } from "node:fs";
import { hasArchive, setting } from "@kvorum/archive";
import { shellWord } from "@kvorum/base";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import { type Block, defineRun, type Session } from "@kvorum/feature-kit/command";
import { planRecovery, type RecoveryIntent } from "@kvorum/member";
import {
  type Examination,
  readStoreFacts,
  StoppedFiles,
  type StoreFacts,
  wrapExpectedError,
} from "@kvorum/offline";
import { type Member, memberIdText } from "@kvorum/store";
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
import { choosePlan, needsSources } from "./plan.ts";
import {
  describeFindings,
  describeLosses,
  describePlan,
  describeProof,
  labeled,
  ONLY_ONE,
  RISKS,
  stepsAfterRepair,
} from "./report.ts";

export const run = defineRun(async (session) => {
  const { flags } = session;
  const [path, out] = [flags.string("data-dir"), flags.string("out")];
  if (path === "") throw badArguments("--data-dir is required");
  if (flags.bool("apply") && out === "")
    throw badArguments("--apply requires --out, the new data directory");
  try {
    using files = new StoppedFiles(path, setting(session, "wal-dir"));
    requireKvorumData(files);
    files.lock();
    if (out !== "") checkTarget(files, out);
    await repair(session, files, out);
  } catch (error) {
    throw wrapExpectedError(error);
  }
});

function requireKvorumData({ layout, format }: StoppedFiles): void {
  const { path, memberDirectory, bboltFile: database } = layout;
  if (!existsSync(memberDirectory))
    throw new CommandError(ExitCode.Error, `${path} is not the data directory of a member`);
  if (format !== "go") return;
  throw new CommandError(
    ExitCode.Error,
    `this data is in the format of Go etcd, which cannot be repaired. Replace the member or restore a backup. If only the WAL of a single member is damaged, run: etcdutl snapshot restore --skip-hash-check ${shellWord(database)}`,
  );
}

/** Startup rejects a second store unless it is empty or has been imported. */
function describeGoDatabase({ layout: { bboltFile } }: StoppedFiles): string[] {
  if (!existsSync(bboltFile)) return [];
  return labeled("Warning", [
    `${bboltFile} is a database of Go etcd, which this command does not examine and which may be newer. Start the member first; if it cannot choose a store, it prints the command that keeps the newer one.`,
  ]);
}

function requireSupportedVersion({ membership }: StoreFacts): void {
  const objection = versionObjection(membership.clusterVersion);
  if (objection !== null) throw new CommandError(ExitCode.Error, objection);
}

async function repair(session: Session, files: StoppedFiles, out: string): Promise<void> {
  const { flags } = session;
  const found = await examineWithProgress(session, files);
  if (found.store !== null) requireSupportedVersion(found.store);
  const { damage, harmless, suspicion, identity, members, log, committed, highest } = found;
  const json = { repaired: false, damage, harmless, suspicion, lastKnownIndex: highest.index };
  const blocks: Block[] = [...describeFindings(found), ...describeGoDatabase(files)];
  const startAsItIs = (...notes: string[]): void => {
    session.print({ ...json, plan: { kind: "start" } }, [
      ...blocks,
      ...labeled("Plan", ["Start the member as it is.", ...notes]),
    ]);
    // A script must not continue with an empty directory, in which a member would bootstrap.
    if (flags.bool("apply"))
      throw new CommandError(
        ExitCode.Error,
        `there is nothing to repair, so ${out} was not written`,
      );
  };
  if (damage.length === 0 && suspicion === null) return startAsItIs();

  const local = localMember(session, found);
  const peers = await probePeers(session, {
    clusterId: identity?.clusterId ?? null,
    memberId: local.id,
    members: members.list,
  });
  if (peers.length > 0) blocks.push("", peerTable(peers), "");
  const evidence = {
    isDamaged: damage.length > 0,
    local,
    members,
    committed,
    highest,
    peers,
    areOthersLost: flags.bool("others-lost"),
    hasArchive: hasArchive(session),
  };
  const sources = needsSources(evidence) ? await findSources(session, found) : [];
  const chosen = choosePlan(evidence, sources);
  if (chosen.kind === "start") {
    return startAsItIs(
      "The others may need its vote. If it exits again although they have a quorum, run this command again.",
    );
  }
  if (chosen.kind !== "salvage") {
    session.print({ ...json, peers, plan: chosen }, [
      ...blocks,
      "Plan:",
      ...numbered(chosen.steps),
    ]);
    throw new CommandError(ExitCode.Error, `nothing was changed: ${chosen.reason}`);
  }

  const { source: choice, options } = chosen;
  const keptIndex = choice.reach.index;
  const proved = choice.proved ?? {
    index: keptIndex,
    revision: (await preview(session, choice, log)).revision,
  };
  const losses = describeLosses(found, choice);
  if (peers.length > 0) losses.push("Any writes that only the other members held.");
  const warnings = chosen.hasOtherVoters ? [ONLY_ONE, ...RISKS] : RISKS;
  const { kind, uncertainKeys = [] } = choice;
  const plan = { kind, keptIndex, proved, losses, uncertainKeys, options, warnings };
  blocks.push(
    ...labeled("Plan", [describePlan(choice)]),
    ...labeled("Proved", [describeProof(proved)]),
    ...labeled("Loses", losses),
    ...labeled("Options", options),
    "",
    ...warnings,
    "",
  );
  if (!flags.bool("apply")) {
    session.print({ ...json, peers, plan }, [
      ...blocks,
      "Nothing was changed. To repair the member, add: --apply --out NEW_DIRECTORY",
    ]);
    return;
  }
  const intent = intentOf(found, local, choice);
  const target = { files, out, source: choice, log, intent };
  const isAuthEnabled = await writeRepaired(session, target, (result) => {
    // The log or the backup may have raised the version.
    requireSupportedVersion(readStoreFacts(result));
    if (!flags.bool("disable-auth")) requireAuthKept(found, choice, result);
    return readAuth(result).mayBeEnabled;
  });
  const memberId = memberIdText(intent.newMemberId);
  session.print({ ...json, peers, plan, repaired: true, memberId, out, isAuthEnabled }, [
    ...blocks,
    `Repaired: ${out} holds member ${memberId}. Authentication is ${isAuthEnabled ? "on" : "OFF"}.`,
    ...numbered(stepsAfterRepair(files, out)),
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
