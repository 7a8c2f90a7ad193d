/** `kvorum recover --data-dir`: examines a stopped member and its peers, and converts that member. */

import { setting } from "@kvorum/archive";
import { shellWord } from "@kvorum/base";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import type { Block, Session } from "@kvorum/feature-kit/command";
import { planRecovery, type RecoveryIntent, type Survivor } from "@kvorum/member";
import { RunningMemberError, StoppedFiles } from "@kvorum/offline";
import { memberIdText, parseMemberId } from "@kvorum/store";
import { compareArchive, numbered, RISKS, stepsAfterRecovery } from "./advice.ts";
import { randomId } from "./conversion.ts";
import { examineWithProgress } from "./long-work.ts";
import { objectionTo, type PeerState } from "./objection.ts";
import { peerTable, probePeers } from "./peers.ts";
import { StoppedMember } from "./stopped-member.ts";

const NEEDS_IMPORT =
  "this is the data of a Go member; start Kvorum's etcd once with that member's flags to import it, stop it, and run this command again. Afterwards, Kvorum's 'etcdutl hand-back' returns the recovered member to Go etcd. If the data is damaged, run 'kvorum repair' instead";

export async function recoverDirectory(session: Session): Promise<void> {
  const { flags } = session;
  const path = flags.string("data-dir");
  const wantedId = flags.isChanged("if-member") ? parseMemberId(flags.string("if-member")) : null;
  if (wantedId === undefined) throw badArguments("--if-member takes a hexadecimal member ID");
  const skip = (reason: string) =>
    session.print({ recovered: false, reason }, [`Nothing was changed: ${reason}.`]);
  if (!StoppedMember.exists(path)) {
    const reason = `${path} is not the data directory of a member`;
    if (wantedId === null) throw new CommandError(ExitCode.Error, reason);
    return skip(reason);
  }

  using member = new StoppedMember(path, setting(session, "wal-dir"));
  const interrupted = member.interruptedRecovery();
  if (interrupted !== null) {
    if (!flags.bool("apply"))
      return skip("a recovery was interrupted; pass --apply or start the member to complete it");
    return await convert(session, member, interrupted, "CLIENT_URL");
  }
  // The chart runs this command before every startup, which another member's damage must not prevent.
  const storedId = member.storedId;
  if (wantedId !== null && storedId !== null && wantedId !== storedId)
    return skip(`${path} belongs to member ${memberIdText(storedId)}`);
  if (!member.needsImport) await requireIntact(session, path);
  const survivor = await member.read().catch(async (error: unknown) => {
    if (member.needsImport && !(error instanceof RunningMemberError))
      await requireIntact(session, path);
    throw error;
  });
  if (wantedId !== null && wantedId !== survivor.memberId) {
    return skip(`${path} belongs to member ${memberIdText(survivor.memberId)}`);
  }
  if (survivor.members.length === 1 && survivor.members[0]!.id === survivor.memberId) {
    return skip("this is the only member of its cluster, so it can start as it is");
  }

  const [peers, archive] = await Promise.all([
    probePeers(session, survivor),
    compareArchive(session, memberIdText(survivor.clusterId), survivor.last.index),
  ]);
  session.signal.throwIfAborted();
  const objection = objectionTo(survivor, peers) ?? (member.needsImport ? NEEDS_IMPORT : null);
  const { clusterId, memberId, last, committedIndex } = survivor;
  const ids = { clusterId: memberIdText(clusterId), memberId: memberIdText(memberId) };
  const json = { recovered: false, ...ids, last, committedIndex, peers, archive, objection };
  const report = describe(survivor, peers, archive.summary);
  if (objection !== null) {
    session.print(json, report);
    throw new CommandError(ExitCode.Error, objection);
  }
  const url = shellWord(
    survivor.members.find(({ id }) => id === memberId)!.clientUrls[0] ?? "CLIENT_URL",
  );
  if (flags.bool("apply")) {
    if (archive.isNewer) session.note(`Warning: the archive is ${archive.summary}`);
    const intent = planRecovery(survivor, randomId());
    return await convert(session, member, intent, url);
  }
  session.print(json, [
    ...report,
    "",
    "If no other survivor has a higher last term, or the same term and a higher last index:",
    ...numbered(["Run this command again with --apply.", ...stepsAfterRecovery(url)]),
    "",
    ...RISKS,
  ]);
}

/** The conversion cannot be undone, so it must not start on data that a member would reject. */
async function requireIntact(session: Session, path: string): Promise<void> {
  using files = new StoppedFiles(path, setting(session, "wal-dir"));
  const [first] = (await examineWithProgress(session, files)).damage;
  if (first === undefined) return;
  throw new CommandError(
    ExitCode.Error,
    `${first}\nNothing was changed. Use another survivor, or run: kvorum repair ${files.flags}`,
  );
}

async function convert(
  session: Session,
  member: StoppedMember,
  intent: RecoveryIntent,
  url: string,
) {
  await member.recover(intent);
  const [clusterId, memberId] = [intent.clusterId, intent.newMemberId].map(memberIdText);
  session.print({ recovered: true, clusterId, memberId }, [
    `Recovered: this member is the only voter of cluster ${clusterId}, with the new ID ${memberId}.`,
    ...numbered(stepsAfterRecovery(url)),
    "",
    ...RISKS,
  ]);
}

function describe(survivor: Survivor, peers: readonly PeerState[], archive: string): Block[] {
  const { clusterId, memberId, last, committedIndex } = survivor;
  return [
    `Member:  ${memberIdText(memberId)} of cluster ${memberIdText(clusterId)}`,
    `Log:     last term ${last.term}, last index ${last.index}, known to be committed up to ${committedIndex}`,
    `Archive: ${archive}`,
    "",
    peerTable(peers),
  ];
}
