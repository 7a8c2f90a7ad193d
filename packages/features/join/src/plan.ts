/**
 * Chooses the next step of a join as a pure function of the cluster's member list. The member list
 * is the only state, so a process that is killed at any step resumes at that step.
 */

import type { etcdserverpb } from "@kvorum/proto";
import { JoinError } from "./join-error.ts";

type Member = etcdserverpb.Member;

export interface Joiner {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The value of --join-replace. */
  readonly replaces: string;
}

export type JoinStep =
  | { readonly action: "remove"; readonly member: Member }
  | { readonly action: "add" }
  /** The cluster already lists the joiner as a member, but that member has never started. */
  | { readonly action: "start"; readonly member: Member };

/** @throws JoinError */
export function nextJoinStep(members: readonly Member[], joiner: Joiner): JoinStep {
  const replaced = findReplaced(members, joiner.replaces);
  const others = members.filter((member) => member !== replaced);
  const own = others.find(({ peerURLs }) => peerURLs.some((url) => joiner.peerUrls.includes(url)));
  // Check everything before the removal, which cannot be undone.
  if (own !== undefined) checkReusable(own, joiner);
  checkName(
    others.filter((member) => member !== own),
    joiner,
  );
  checkReachable(others, joiner);
  if (replaced !== undefined) return { action: "remove", member: replaced };
  return own === undefined ? { action: "add" } : { action: "start", member: own };
}

/** Formats a member for messages. A member has no name until it starts. */
export function describe({ ID, name }: Member): string {
  return name === "" ? ID.toString(16) : `${name} (${ID.toString(16)})`;
}

export function hasStarted(member: Member): boolean {
  return member.clientURLs.length > 0;
}

function findReplaced(members: readonly Member[], nameOrId: string): Member | undefined {
  if (nameOrId === "") return undefined;
  const matches = members.filter(
    ({ ID, name }) => name === nameOrId || ID.toString(16) === nameOrId,
  );
  if (matches.length > 1) {
    const list = matches.map(describe).join(", ");
    throw new JoinError(`--join-replace matches several members: ${list}; pass an ID instead`);
  }
  return matches[0];
}

function checkReusable(own: Member, { peerUrls }: Joiner): void {
  if (hasStarted(own)) {
    throw new JoinError(
      `member ${describe(own)} already uses this peer URL, but this data directory is empty; ` +
        `if its data is lost, add --join-replace=${own.name}`,
    );
  }
  if (own.peerURLs.toSorted().join() !== peerUrls.toSorted().join()) {
    throw new JoinError(
      `member ${describe(own)} was added with the peer URLs ${own.peerURLs.join()}, ` +
        "which differ from --initial-advertise-peer-urls",
    );
  }
}

function checkName(others: readonly Member[], { name }: Joiner): void {
  const namesake = others.find((member) => member.name === name);
  if (namesake === undefined) return;
  throw new JoinError(
    `member ${describe(namesake)} already has this name; choose another --name, ` +
      `or add --join-replace=${name} if that member is dead`,
  );
}

/**
 * Checks that other members can reach the joiner's peer URLs. The default peer URL uses localhost,
 * so members on other hosts would connect to themselves.
 */
function checkReachable(others: readonly Member[], { peerUrls }: Joiner): void {
  const isRemote = (member: Member) => !member.peerURLs.some(isLocalUrl);
  if (!peerUrls.every(isLocalUrl) || !others.some(isRemote)) return;
  throw new JoinError(
    `the other members cannot reach the peer URL ${peerUrls.join()}; ` +
      "set --initial-advertise-peer-urls and --listen-peer-urls",
  );
}

function isLocalUrl(url: string): boolean {
  return /^unixs?:|^https?:\/\/(localhost|127(\.\d+){3}|\[::1]|0\.0\.0\.0|\[::]):/i.test(url);
}
