/** Reads a new member's address from the command line, and its predecessor's state from the directory. */

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { badArguments } from "@kvorum/command-kit";
import { namesOf } from "../check/report.ts";
import type { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { readMemberFiles } from "../cluster/hand-edits.ts";
import { type Inventory, type Member, parseMembers } from "../cluster/inventory.ts";
import { type KnownKey, knownKeys } from "../cluster/key-register.ts";
import { CLIENTS_FOLDER, JOIN_PASSWORD_FILE } from "../cluster/layout.ts";
import { isLoopback } from "../cluster/names.ts";
import type { Settings } from "../cluster/shared-settings.ts";
import { readText } from "../files/pem-files.ts";

/**
 * @param others - the inventory without the member of this name
 * @param previous - supplies the address if the argument has none, and the port
 */
export function parseNewMember(argument: string, others: Inventory, previous?: Member): Member {
  const [, name, address = previous?.host] = /^([^=]*)(?:=(.*))?$/s.exec(argument)!;
  const isInPlace = others.isLocal && (address === undefined || isLoopback(address));
  const text = isInPlace || address === undefined ? name! : `${name}=${address}`;
  const options = { ...others, port: previous?.port ?? others.port };
  if (others.members.length === 0) {
    throw badArguments("no other member is left to join; restore a backup, or run kvorum repair");
  }
  return parseMembers([text], options, (other) => `run kvorum member replace ${other}`)[0]!;
}

/** Returns no settings if the member's folder was moved away. */
export function settingsOf({ path, inventory }: ClusterDirectory, member: Member): Settings {
  return readMemberFiles(path, { ...inventory, members: [member] })[0]?.settings ?? {};
}

/** Returns the `--listen` address with which a member's folder was written. */
export function listenAddressOf(cluster: ClusterDirectory, member: Member): string | null {
  const url = URL.parse(String(settingsOf(cluster, member)["listen-peer-urls"]));
  const host = url?.hostname.replace(/^\[|\]$/g, "") ?? member.host;
  return host === member.host ? null : host;
}

export function joinPasswordOf({ path }: ClusterDirectory, name: string): string | null {
  const file = join(path, name, JOIN_PASSWORD_FILE);
  return existsSync(file) ? readText(file).trim() : null;
}

/** Returns the member's current keys, and its earlier ones that are not revoked. */
export function keysOfMember(cluster: ClusterDirectory, name: string): KnownKey[] {
  const [folder, clients] = [join(cluster.path, name), join(cluster.path, CLIENTS_FOLDER)];
  return knownKeys(cluster).filter((key) => {
    const folders = key.files.map((file) => dirname(file));
    if (folders.some((one) => dirname(one) === clients)) return false;
    if (key.files.some((file) => /(server|peer)\.crt$/.test(file) && dirname(file) === folder))
      return true;
    return key.name === name && !key.isRevoked && namesOf(key.certificates[0]).length > 0;
  });
}
