/** The members and options of a cluster, which `kvorum init` keeps for adding members later. */

import { quoteText } from "@kvorum/base";
import { badArguments } from "@kvorum/command-kit";
import { RESERVED_NAMES } from "./layout.ts";
import { bracketed, isLoopback, parseHost, parseName } from "./names.ts";

export interface Member {
  readonly name: string;
  readonly host: string;
  /** The client port. The peer port and the metrics port follow it. */
  readonly port: number;
}

export interface Inventory {
  /** A random string that distinguishes this cluster and its CAs from others. */
  readonly id: string;
  /** Whether all members run in their folders on this host. */
  readonly isLocal: boolean;
  readonly isForKubernetes: boolean;
  /** Absent in the clusters of older releases, whose gateway must not start to trust a proxy. */
  readonly hasGatewayCertAuth?: boolean;
  /** Empty if backups are off. */
  readonly backupUrl: string;
  /** The other settings that all members share, by key. See shared-settings.ts. */
  readonly settings: {
    readonly [key: string]: string | number | boolean | readonly string[] | null;
  };
  /** Additional names in every member's server certificate. */
  readonly alternativeNames: readonly string[];
  /** The client port of every member, or of the first local member. */
  readonly port: number;
  readonly members: readonly Member[];
}

const LOCAL_PORT_STEP = 10;
const MAX_CLIENT_PORT = 65_533;

export const clientUrl = ({ host, port }: Member): string => `https://${bracketed(host)}:${port}`;
export const peerUrl = ({ host, port }: Member): string => `https://${bracketed(host)}:${port + 1}`;
export const metricsUrl = ({ host, port }: Member): string =>
  `http://${isLoopback(host) ? bracketed(host) : "127.0.0.1"}:${port + 2}`;
export const endpointsOf = (members: readonly Member[]): string => members.map(clientUrl).join();

/**
 * Parses the arguments of `kvorum init`, and checks them against each other and the inventory.
 * @param replacement - returns the advice for replacing a member that has the same name or address
 */
export function parseMembers(
  args: readonly string[],
  inventory: Inventory,
  replacement = (name: string): string => `add --replace ${name}`,
): Member[] {
  const all = [...inventory.members];
  for (const argument of args) {
    const member = inventory.isLocal
      ? parseLocalMember(argument, inventory.port, all)
      : parseRemoteMember(argument, inventory.port);
    if (member.port < 1 || member.port > MAX_CLIENT_PORT) {
      throw badArguments(`--port: the port of ${member.name} must be from 1 to ${MAX_CLIENT_PORT}`);
    }
    for (const other of all) {
      const advice = `; if ${other.name} is dead, ${replacement(other.name)}`;
      checkDistinct(member, other, inventory.members.includes(other) ? advice : "");
    }
    all.push(member);
  }
  return all.slice(inventory.members.length);
}

function parseLocalMember(argument: string, firstPort: number, others: readonly Member[]): Member {
  if (argument.includes("=")) {
    throw badArguments(`${quoteText(argument)}: a member of a --local cluster takes only a name`);
  }
  const used = new Set(others.map(({ port }) => port));
  let port = firstPort;
  while (used.has(port)) port += LOCAL_PORT_STEP;
  return { name: parseName(argument, RESERVED_NAMES), host: "127.0.0.1", port };
}

function parseRemoteMember(argument: string, port: number): Member {
  const separator = argument.indexOf("=");
  if (separator < 0) {
    throw badArguments(
      `${quoteText(argument)} has no address; write NAME=ADDRESS, or use --local for a cluster on this host`,
    );
  }
  if (argument.includes(",")) {
    throw badArguments(`${quoteText(argument)}: separate members with spaces, not commas`);
  }
  const name = parseName(argument.slice(0, separator), RESERVED_NAMES);
  return { name, host: parseHost(argument.slice(separator + 1)), port };
}

function checkDistinct(member: Member, other: Member, advice: string): void {
  // Names are folders, and some file systems ignore case.
  if (member.name.toLowerCase() === other.name.toLowerCase()) {
    throw badArguments(`the cluster already has a member named ${other.name}${advice}`);
  }
  if (member.host === other.host && Math.abs(member.port - other.port) <= 2) {
    throw badArguments(`${other.name} already has the address ${member.host}${advice}`);
  }
  if (isLoopback(member.host) !== isLoopback(other.host)) {
    throw badArguments(
      `${other.name} and ${member.name} cannot reach each other, because only one has a loopback address`,
    );
  }
}
