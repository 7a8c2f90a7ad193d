/** Chooses the plan for a stopped member. It is a pure function of the evidence. */

import { assert, shellWord } from "@kvorum/base";
import type { Examination } from "@kvorum/offline";
import { type Member, memberIdText } from "@kvorum/store";
import { CONFIG_FILE_STEP } from "../recover/advice.ts";
import { compareLogs, type LogEnd, type PeerState } from "../recover/objection.ts";
import { bestSource, isFurther, type SourceFacts } from "../sources/source.ts";

export interface Evidence extends Pick<Examination, "members" | "committed" | "highest"> {
  /** False if the files are intact, and only suspected to be an older copy. */
  readonly isDamaged: boolean;
  readonly local: Member;
  readonly peers: readonly PeerState[];
  readonly areOthersLost: boolean;
  readonly hasArchive: boolean;
  /** Whether the member is Go etcd, which has no `--join`. */
  readonly isGo?: boolean;
}

/** A plan that the operator carries out. */
export interface Refusal {
  readonly kind: "replace" | "recover" | "stop-others" | "undecided" | "none";
  readonly reason: string;
  readonly steps: readonly string[];
}

export type Plan<Source> =
  | Refusal
  | { readonly kind: "start" }
  | {
      readonly kind: "salvage";
      readonly source: Source;
      /** What could save more. */
      readonly options: readonly string[];
      readonly hasOtherVoters: boolean;
    };

const PASS_SNAPSHOT = "If you have a snapshot file, pass it with --from-snapshot.";
const GO_CONFIG_FILE_STEP =
  "If the member uses --config-file, put these settings in that file, because it ignores all others.";
const RESTART =
  "Start every other member that can start. If they form a quorum, run this command again.";

/** Whether the plan depends on the sources, which can take long to find. */
export function needsSources(evidence: Evidence): boolean {
  if (!evidence.isDamaged) return false;
  const { hasQuorum, best, isCompared } = othersOf(evidence);
  if (best === undefined) return !hasQuorum && doubtAboutOthers(evidence) === null;
  return isCompared && isBehind(best.last!, hasQuorum ? evidence.committed : evidence.highest);
}

/** @param sources - may be empty unless `needsSources` is true. */
export function choosePlan<Source extends SourceFacts>(
  evidence: Evidence,
  sources: readonly Source[],
): Plan<Source> {
  for (const { index, reach, proved } of sources) {
    assert(index <= reach.index, "a source starts after its end");
    assert((proved?.index ?? 0) <= reach.index, "a source claims more than it reaches");
  }
  const others = othersOf(evidence);
  if (!evidence.isDamaged) {
    // Without a quorum that has all its writes, the others may need this member's vote or data.
    const isReplaceable = others.hasQuorum && !isShownBehind(others, evidence.committed);
    return isReplaceable ? planWithOthers(evidence, others, []) : { kind: "start" };
  }
  if (others.hasQuorum || others.best !== undefined)
    return planWithOthers(evidence, others, sources);
  const doubt = doubtAboutOthers(evidence);
  if (doubt !== null) return doubt;
  assert(
    evidence.peers.every(({ state }) => state === "unreachable"),
    "a salvage would split the cluster",
  );
  return planSalvage(evidence, sources);
}

interface Others {
  readonly hasQuorum: boolean;
  /** The most advanced running member. With a quorum, only voters count. */
  readonly best: PeerState | undefined;
  /** Whether all of those members report the end of their log. */
  readonly isCompared: boolean;
}

function othersOf({ local, peers }: Evidence): Others {
  const running = peers.filter(({ state }) => state === "running" || state === "has a quorum");
  const votersOf = (list: readonly PeerState[]) => list.filter(({ isLearner }) => !isLearner);
  const hasQuorum =
    running.some(({ state }) => state === "has a quorum") ||
    2 * votersOf(running).length > votersOf(peers).length + (local.isLearner ? 0 : 1);
  const compared = hasQuorum ? votersOf(running) : running;
  const unknown = { term: 0, index: 0 };
  const [best] = compared.toSorted((a, b) => compareLogs(b.last ?? unknown, a.last ?? unknown));
  return { hasQuorum, best, isCompared: compared.every(({ last }) => last !== null) };
}

/** A log that holds a committed entry has at least its index and its term. */
const isBehind = (last: LogEnd, entry: LogEnd): boolean =>
  last.index < entry.index || last.term < entry.term;

const isShownBehind = ({ best, isCompared }: Others, entry: LogEnd): boolean =>
  best !== undefined && isCompared && isBehind(best.last!, entry);

function planWithOthers(
  evidence: Evidence,
  others: Others,
  sources: readonly SourceFacts[],
): Refusal {
  const { committed } = evidence;
  const { hasQuorum, best } = others;
  const last = best?.last ?? null;
  const isLacking = isShownBehind(others, committed);
  const keepsMore = ({ reach }: SourceFacts): boolean =>
    Math.min(reach.index, committed.index) > last!.index ||
    ((isLacking || !hasQuorum) && compareLogs(reach, last!) > 0);
  const further = last !== null && others.isCompared ? sources.filter(keepsMore) : [];
  const complete = bestSource(
    further.filter((one) => !one.needsConsent && one.losses.length === 0),
  );
  if (complete !== null) {
    return {
      kind: "stop-others",
      reason: `the running members end at index ${last!.index} or earlier, but a salvage of this member keeps the writes up to index ${complete.reach.index}`,
      steps: [
        "If another member can start, start it, and run this command again.",
        "Otherwise keep clients away, and stop all other members. The writes that only they hold will be lost.",
        "Run this command again with --others-lost, and follow its plan.",
      ],
    };
  }

  const [remove, rejoin, configFile] = replacementSteps(evidence);
  const partly =
    further.length === 0
      ? []
      : [
          `A salvage of this member can keep some writes after index ${last!.index}. To compare, stop all other members, and run this command again with --others-lost.`,
        ];
  if (!hasQuorum) {
    const lost =
      last === null
        ? "that had not reached it"
        : `that had not reached it, which are the writes after index ${last.index}`;
    return {
      kind: "recover",
      reason: `${best!.name} is running, so the cluster can be recovered from it, without the writes ${lost}`,
      steps: [
        RESTART,
        ...partly,
        `Otherwise stop ${best!.name}, and run on its host: kvorum recover --data-dir DIRECTORY`,
        rejoin,
        configFile,
      ],
    };
  }
  let outcome = `but it is unknown whether they hold this member's writes, which reach index ${committed.index}; compare that with 'etcdctl endpoint status'`;
  if (isLacking) outcome = `but replacing this member loses its writes after index ${last!.index}`;
  else if (committed.index === 0)
    outcome = "and too little of this member's data is readable to compare it with theirs";
  else if (last !== null && !isBehind(last, committed))
    // Restores and repeated bootstraps reuse the cluster ID, the terms and the indexes.
    outcome =
      "so replacing this member loses nothing, unless they were restored or have lost their data since it stopped";
  return {
    kind: "replace",
    reason: `the other members have a quorum, ${outcome}`,
    steps: [...partly, remove, rejoin, configFile],
  };
}

export function replacementSteps({
  local,
  members,
  isGo,
}: Pick<Evidence, "local" | "members" | "isGo">) {
  const urls = members.list.flatMap((member) => (member === local ? [] : member.clientUrls));
  const endpoints = shellWord(urls.join() || "CLIENT_URL");
  return [
    `Run: etcdctl --endpoints ${endpoints} member remove ${memberIdText(local.id)}`,
    isGo
      ? `Move this member's data and WAL away, run "etcdctl --endpoints ${endpoints} member add ${shellWord(local.name)} --peer-urls ${shellWord(local.peerUrls.join())}", and start it with the settings that this prints.`
      : `Move this member's data and WAL away, and start it with any --join-* credentials that the cluster needs, and with: --join ${endpoints}`,
    isGo ? GO_CONFIG_FILE_STEP : CONFIG_FILE_STEP,
  ] as const;
}

/** Returns null if no other member can be running or have newer data. */
function doubtAboutOthers(evidence: Evidence): Refusal | null {
  const unknown = evidence.peers.find(({ state }) => state === "unknown");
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
  if (evidence.areOthersLost || !mayHaveOtherVoters(evidence)) return null;
  return {
    kind: "undecided",
    reason: evidence.peers.some(({ isLearner }) => !isLearner)
      ? "the other members do not respond, but their data may be intact"
      : "the member list is incomplete, so there may be other members",
    steps: [
      RESTART,
      "Otherwise, to see how far a member with intact data is, run on its host: kvorum recover --data-dir DIRECTORY",
      "For each damaged member, run this command with --others-lost. Recover or repair only one member: the one that keeps most.",
    ],
  };
}

function mayHaveOtherVoters({ local, members, peers }: Evidence): boolean {
  return !members.isComplete || local.isLearner || peers.some(({ isLearner }) => !isLearner);
}

function planSalvage<Source extends SourceFacts>(
  evidence: Evidence,
  sources: readonly Source[],
): Plan<Source> {
  const source = bestSource(sources.filter(({ needsConsent }) => needsConsent === undefined));
  const isComplete = source?.losses.length === 0 && source.reach.index >= evidence.highest.index;
  const isBetter = (other: Source): boolean =>
    source === null ||
    isFurther(other, source) ||
    (source.losses.length > 0 && other.losses.length === 0);
  const options = [
    ...sources.flatMap((other) =>
      other.needsConsent && isBetter(other) ? other.needsConsent : [],
    ),
    ...(isComplete || evidence.hasArchive
      ? []
      : [evidence.isGo ? PASS_SNAPSHOT : "If there is a continuous backup, pass it with --from."]),
  ];
  if (source !== null)
    return { kind: "salvage", source, options, hasOtherVoters: mayHaveOtherVoters(evidence) };
  const restore = `'etcdutl snapshot restore'${evidence.isGo ? " (in etcd 3.4, 'etcdctl snapshot restore')" : ""}`;
  return {
    kind: "none",
    reason: "the store is not intact, and the log does not reach back far enough to rebuild it",
    steps: [...options, `If you have a snapshot file, restore it with ${restore}.`],
  };
}
