/** Finds a member's IDs in a restored cluster, and checks that it may use them without any data. */

import { createHash } from "node:crypto";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import { type PeerMembership, PeerRequestError } from "@kvorum/peer";
import type { etcdserverpb } from "@kvorum/proto";
import type { MemberIdentity } from "@kvorum/storage";
import { deriveClusterId, type Member, memberIdText } from "@kvorum/store";
import { memberList } from "../restore/member-settings.ts";

/** Requests to peer ports. Each rejects with a PeerRequestError. */
export interface Peers {
  members(urls: readonly string[]): Promise<PeerMembership>;
  /** Returns `/kvorum/status` of the cluster that responded to the first `members` call. */
  status(url: string): Promise<object>;
}

interface Progress {
  readonly revision: number;
  /** Whether the restore has raised the revision, and no client has used the cluster yet. */
  readonly isJustRaised: boolean;
}

const rejection = (message: string) => new CommandError(ExitCode.Error, message);
const sha1 = (bytes: Uint8Array): Uint8Array => createHash("sha1").update(bytes).digest();

/** Returns the IDs of `local`, and the revision of the member at `peer`. @throws CommandError */
export async function findRestoredMember(
  peers: Peers,
  peer: string,
  local: Pick<Member, "name" | "peerUrls">,
): Promise<{ identity: MemberIdentity } & Progress> {
  const found = await peers.members([peer]).catch((error: unknown) => {
    if (!(error instanceof PeerRequestError)) throw error;
    throw rejection(
      `cannot query --peer: ${error.message}\nPass the peer URL of the restored member, and start that member first.`,
    );
  });
  const { clusterId, members } = found;
  const listed = findEntry(found, peer, local);
  const check = (url: string, view: PeerMembership): void => {
    if (view.clusterId !== clusterId) {
      throw rejection(
        `the member at ${url} belongs to cluster ${memberIdText(view.clusterId)}, not to ${memberIdText(clusterId)}; stop it first`,
      );
    }
    // A rejoined member lists no members until it has received the data.
    if (view.members.length === 0) return;
    const entry = view.members.find(({ ID }) => ID === listed.ID);
    if (entry === undefined)
      throw rejection(
        `the member at ${url} does not list ${local.name}, which may have been removed`,
      );
    if (entry.clientURLs.length > 0) {
      throw rejection(
        `${local.name} has already run in the cluster at ${url}, and must not vote without its log. If it still has that data, start it without rejoining. If it has lost its data, replace the member.`,
      );
    }
  };
  const ids = members.map(({ ID }) => ID);
  if (clusterId === deriveClusterId(ids, sha1))
    throw rejection(
      `the cluster at ${peer} was not restored by 'kvorum backup restore'; check that --peer is the restored member`,
    );
  check(peer, found);
  const views = await Promise.all(members.map(({ peerURLs }) => viewOf(peers, peerURLs)));
  for (const [i, view] of views.entries()) {
    if (view === null) continue;
    const url = members[i]!.peerURLs.join();
    if (members[i] === listed) throw rejection(`a member is running at ${url}; stop it first`);
    check(url, view);
  }
  return { identity: { clusterId, memberId: listed.ID }, ...(await progressOf(peers, peer)) };
}

function findEntry(
  { members }: PeerMembership,
  peer: string,
  local: Pick<Member, "name" | "peerUrls">,
): etcdserverpb.Member {
  if (members.length === 0)
    throw rejection(`the member at ${peer} has no data yet; pass the restored member's peer URL`);
  const urls = local.peerUrls.toSorted().join();
  const entry = members.find(({ peerURLs }) => peerURLs.toSorted().join() === urls);
  // A restore names every member. An added one can acknowledge entries before it has a name.
  if (entry?.name === "") {
    throw rejection(
      `the member ${urls} was added with 'member add', not by a restore; start it with --initial-cluster-state existing`,
    );
  }
  if (entry?.name === local.name) return entry;
  const list = memberList(members.map(({ name, peerURLs }) => ({ name, peerUrls: peerURLs })));
  throw rejection(`the member at ${peer} does not list ${memberList([local])}; it lists ${list}`);
}

/** Returns null if the member is unreachable, which is normal while the others are being prepared. */
async function viewOf(peers: Peers, urls: readonly string[]): Promise<PeerMembership | null> {
  try {
    return await peers.members(urls);
  } catch (error) {
    if (error instanceof PeerRequestError) return null;
    throw error;
  }
}

async function progressOf(peers: Peers, peer: string): Promise<Progress> {
  try {
    const { revision, compactRevision, isServing }: Record<string, unknown> = {
      ...(await peers.status(peer)),
    };
    if (typeof revision !== "number") throw new PeerRequestError("its status has no revision");
    return { revision, isJustRaised: compactRevision === revision && isServing === false };
  } catch (error) {
    if (!(error instanceof PeerRequestError)) throw error;
    throw rejection(
      error.status === 404
        ? `the member at ${peer} is not a Kvorum member; restore the backup on every host instead`
        : `cannot query --peer: ${error.message}`,
    );
  }
}
