/** Decides whether the other members make a salvage unnecessary or unsafe. */

import { shellWord } from "@kvorum/base";
import type { KnownMembers } from "@kvorum/offline";
import { type Member, memberIdText } from "@kvorum/store";
import { CONFIG_FILE_STEP } from "../recover/advice.ts";
import type { PeerState } from "../recover/objection.ts";

export interface Refusal {
  readonly kind: "replace" | "recover" | "undecided" | "none";
  readonly reason: string;
  readonly steps: readonly string[];
}

/** Returns what to do instead of a salvage, or null if the member may be salvaged. */
export function clusterPlan(
  local: Member,
  members: KnownMembers,
  peers: readonly PeerState[],
  areOthersLost: boolean,
): Refusal | null {
  const urls = members.list.flatMap((member) => (member === local ? [] : member.clientUrls));
  const endpoints = shellWord(urls.join() || "CLIENT_URL");
  const rejoin = `Move this member's data and WAL away, and start it with any --join-* credentials that the cluster needs, and with: --join ${endpoints}`;
  const voters = peers.filter(({ isLearner }) => !isLearner);
  const isRunning = ({ state }: PeerState): boolean => state === "running";
  const hasMajority =
    2 * voters.filter(isRunning).length > voters.length + (local.isLearner ? 0 : 1);
  if (hasMajority || peers.some(({ state }) => state === "has a quorum")) {
    return {
      kind: "replace",
      reason: "the other members have a quorum, so replacing this member loses nothing",
      steps: [
        `Run: etcdctl --endpoints ${endpoints} member remove ${memberIdText(local.id)}`,
        rejoin,
        CONFIG_FILE_STEP,
      ],
    };
  }
  const restart =
    "Start every other member that can start. If they form a quorum, run this command again.";
  const survivor = peers.find(isRunning);
  if (survivor !== undefined) {
    return {
      kind: "recover",
      reason: `${survivor.name} is running, so the cluster can be recovered from it, without the writes that had not reached it`,
      steps: [
        restart,
        `Otherwise stop ${survivor.name}, and run on its host: kvorum recover --data-dir DIRECTORY`,
        rejoin,
        CONFIG_FILE_STEP,
      ],
    };
  }
  const unknown = peers.find(({ state }) => state === "unknown");
  if (unknown !== undefined) {
    return {
      kind: "undecided",
      reason: `${unknown.name} may be running (${unknown.error})`,
      steps: [
        "With peer TLS, pass --peer-cert-file and --peer-key-file.",
        `If only a load balancer listens there, pass --assume-lost ${shellWord(unknown.name)}.`,
      ],
    };
  }
  if (areOthersLost || (members.isComplete && voters.length === 0 && !local.isLearner)) return null;
  return {
    kind: "undecided",
    reason:
      voters.length > 0
        ? "the other members do not respond, but their data may be intact"
        : "the member list is incomplete, so there may be other members",
    steps: [
      restart,
      "Otherwise, if one of them has intact data, run on its host: kvorum recover --data-dir DIRECTORY",
      "Only if no other member has intact data, run this command again with --others-lost.",
    ],
  };
}
