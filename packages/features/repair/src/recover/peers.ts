/** Probes the other members of a stopped member's cluster, and formats the results. */

import { readFileSync } from "node:fs";
import { setting } from "@kvorum/archive";
import { decodeTextFile } from "@kvorum/base";
import { badArguments } from "@kvorum/command-kit";
import type { Block, Session } from "@kvorum/feature-kit/command";
import type { Survivor } from "@kvorum/member";
import { memberIdText } from "@kvorum/store";
import type { PeerState } from "./objection.ts";
import { probePeer } from "./peer-probe.ts";

export function probePeers(
  session: Session,
  {
    clusterId,
    memberId,
    members,
  }: Pick<Survivor, "memberId" | "members"> & { readonly clusterId: bigint | null },
): Promise<PeerState[]> {
  const identity = peerIdentity(session);
  const peers = members.filter(({ id }) => id !== memberId);
  const lost = session.flags.list("assume-lost").map((word) => {
    const peer = peers.find(({ id, name }) => word === name || word === memberIdText(id));
    if (peer === undefined)
      throw badArguments(`--assume-lost: there is no other member ${JSON.stringify(word)}`);
    return peer;
  });
  return Promise.all(
    peers.map(async (peer) => {
      const probe = await probePeer(peer.peerUrls, clusterId, identity);
      const state = probe.state === "unknown" && lost.includes(peer) ? "unreachable" : probe.state;
      return {
        name: peer.name || memberIdText(peer.id),
        isLearner: peer.isLearner,
        ...probe,
        state,
      };
    }),
  );
}

function peerIdentity(session: Session): { cert?: string; key?: string } {
  const [certFile, keyFile] = [
    setting(session, "peer-cert-file"),
    setting(session, "peer-key-file"),
  ];
  if (certFile === "" && keyFile === "") return {};
  if (certFile === "" || keyFile === "")
    throw badArguments("--peer-cert-file and --peer-key-file must be set together");
  return {
    cert: decodeTextFile(readFileSync(certFile)),
    key: decodeTextFile(readFileSync(keyFile)),
  };
}

export function peerTable(peers: readonly PeerState[]): Block {
  return {
    header: ["other member", "role", "state", "last term", "last index", "error"],
    rows: peers.map((peer) => [
      peer.name,
      peer.isLearner ? "learner" : "voter",
      peer.state,
      peer.last?.term ?? "",
      peer.last?.index ?? "",
      peer.error ?? "",
    ]),
  };
}
