/**
 * `kvorum member rejoin` gives a stopped member its IDs in a restored cluster, and no data. Such a
 * member can vote, but cannot campaign until it has received the leader's snapshot.
 */

import { defaultRouteAddress } from "@kvorum/base/host";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import { defineRun } from "@kvorum/feature-kit/command";
import { wrapExpectedError } from "@kvorum/offline";
import { type MemberIdentity, NodeFileSystem } from "@kvorum/storage";
import { memberIdText } from "@kvorum/store";
import { applySettings, readSettings } from "../restore/member-settings.ts";
import { inspectReplacedData } from "../restore/replaced-data.ts";
import { Replacement } from "../restore/replacement.ts";
import { REVISION_MARGIN } from "../restore/source.ts";
import { inspectLog, isSameMember, writeEmptyMember } from "./empty-member.ts";
import { connectToPeers, readPeerUrl } from "./peer-client.ts";
import { findRestoredMember } from "./restored-member.ts";

const CONFIG_ADVICE =
  "The file must be the member's YAML configuration, its ETCD_* variables or its Pod manifest.";

export const run = defineRun(async (session) => {
  const { flags } = session;
  if (flags.string("config-file") === "" || flags.string("peer") === "")
    throw badArguments("--config-file and --peer are required");
  const peer = readPeerUrl(flags.string("peer"));
  const file = readSettings(flags.string("config-file"), CONFIG_ADVICE);
  applySettings(flags, file, { replaces: true, defaultHost: defaultRouteAddress() });
  const local = { name: flags.string("name"), peerUrls: flags.list("initial-advertise-peer-urls") };
  const destination = {
    fileSystem: new NodeFileSystem(),
    release: null,
    dataDirectory: flags.string("data-dir") || `${local.name}.etcd`,
    walDirectory: flags.string("wal-dir") || null,
  };
  try {
    using peers = connectToPeers(file, local.peerUrls);
    using replacement = new Replacement(destination, true);
    replacement.lock();
    const { identity, revision, isJustRaised } = await findRestoredMember(peers, peer, local);
    const old = await inspectReplacedData(session, destination);
    const log = inspectLog(destination, identity);
    if (log === "used" || isSameMember(old.identity, identity)) throw hasDataError(identity);
    // The restore saw only the old data of its own host.
    if (revision >= REVISION_MARGIN && revision < old.minRevision) {
      const message = `the old data has already used revision ${revision}, so watchers can miss writes. To prevent that, start over with a larger --bump-revision, so that the revision is at least ${old.minRevision}.`;
      // Otherwise the restore has kept the revisions on purpose, or starting over would lose writes.
      if (isJustRaised) throw new CommandError(ExitCode.Error, message);
      session.note(`Warning: ${message}`);
    }
    session.signal.throwIfAborted();
    const nowMs = session.terminal.wallMs();
    if (log === "other") writeEmptyMember(destination.fileSystem, replacement.staged, identity);
    // An empty WAL may hold a vote, and the member must not vote twice in one term.
    const replaced =
      log === "empty"
        ? replacement.commitKeepingLog(nowMs, !old.isEmpty)
        : replacement.commit(nowMs);
    const clusterId = memberIdText(identity.clusterId);
    const memberId = memberIdText(identity.memberId);
    session.print({ dataDir: destination.dataDirectory, clusterId, memberId, replaced }, [
      ...(replaced.length > 0 ? [`Moved the old data to ${replaced.join(" and ")}`] : []),
      `Start the member. It will copy the data of cluster ${clusterId}, as member ${memberId}.`,
    ]);
  } catch (error) {
    throw wrapExpectedError(error);
  }
});

function hasDataError({ clusterId, memberId }: MemberIdentity): CommandError {
  return new CommandError(
    ExitCode.Error,
    `this host already has data of member ${memberIdText(memberId)} in cluster ${memberIdText(clusterId)}. ` +
      "If the same state was restored twice, do not start this member; start over with a larger --bump-revision. " +
      "If the data is from the current restore, start the member without rejoining.",
  );
}
