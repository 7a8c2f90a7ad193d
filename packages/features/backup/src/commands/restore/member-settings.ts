/** The member to restore, from the flags and from `--config-file`. */

import { existsSync, readFileSync } from "node:fs";
import { isAbsolute, resolve } from "node:path";
import { defaultRouteAddress } from "@kvorum/base/host";
import { CommandError, ExitCode, type FlagSet } from "@kvorum/command-kit";
import {
  isSettingsError,
  type MemberSettings,
  settingsOfText,
} from "@kvorum/feature-kit/member-settings";
import { newCluster, parseRelease, type RestoreTarget } from "@kvorum/offline";
import { adjustAdvertised, readConfigText } from "@kvorum/server/settings";
import { NodeFileSystem } from "@kvorum/storage";
import type { Member } from "@kvorum/store";

export type Cluster = RestoreTarget["cluster"];
export type Destination = Omit<RestoreTarget, "cluster">;

/**
 * Sets the flags that are absent from the command line to the file's values. Returns the entries of
 * the file's `initial-cluster`, which may be outdated.
 */
export function applyConfigFile(flags: FlagSet, defaultHost = defaultRouteAddress()): string[] {
  const advice =
    "Without --config-file, pass --name, --data-dir, --initial-advertise-peer-urls and --initial-cluster.";
  const file = readSettings(flags.string("config-file"), advice);
  applySettings(flags, file, { replaces: flags.bool("replace"), defaultHost });
  return file.draft.settings["initial-cluster"].split(",").map((entry) => entry.trim());
}

/** Sets the name, the directories and the peer URLs, unless they are on the command line. */
export function applySettings(
  flags: FlagSet,
  { draft, isComplete, hostPath }: MemberSettings,
  { replaces, defaultHost }: { replaces: boolean; defaultHost: string | null },
): void {
  adjustAdvertised(draft, defaultHost);
  const { settings } = draft;
  const problems: string[] = [];
  const set = (name: string, value: string) =>
    flags.set(flags.specs.find((one) => one.name === name)!, value);
  // If the relative data directory exists, a missing WAL directory was lost and is not elsewhere.
  let checksRelativePaths = replaces;
  for (const name of ["name", "data-dir", "wal-dir"] as const) {
    if (flags.isChanged(name) || (name === "wal-dir" && settings[name] === "")) continue;
    const needsFlag = (reason: string) => problems.push(`${reason}; pass --${name}`);
    const value = settings[name] || (name === "data-dir" ? `${flags.string("name")}.etcd` : "");
    const path = hostPath(value);
    if (!isComplete && !draft.isSet(name)) needsFlag(`the file does not set ${name}`);
    else if (!isComplete && /[$`]/.test(value)) needsFlag(`${name} ${value} depends on a variable`);
    else if (name === "name") set(name, value);
    else if (path === null) needsFlag(`${name} ${value} is not on a hostPath volume`);
    else if (checksRelativePaths && !isAbsolute(path) && !existsSync(path))
      needsFlag(
        `${name} is relative to the member's working directory, and ${resolve(path)} does not exist`,
      );
    else {
      set(name, path);
      checksRelativePaths &&= isAbsolute(path);
    }
  }
  if (problems.length > 0)
    throw new CommandError(ExitCode.Error, `--config-file: ${problems.join("\n")}`);
  const peerUrls = "initial-advertise-peer-urls";
  if (!flags.isChanged(peerUrls)) set(peerUrls, settings[peerUrls].map(({ text }) => text).join());
}

/** @param advice - the second line of the error message for an unusable file. */
export function readSettings(path: string, advice: string): MemberSettings {
  const readText = (file: string) => readConfigText(file, readFileSync);
  try {
    return settingsOfText(readText(path), { readText });
  } catch (error) {
    if (!isSettingsError(error)) throw error;
    throw new CommandError(ExitCode.Error, `--config-file: ${error.message}\n${advice}`, error);
  }
}

export function readDestination(flags: FlagSet): Destination {
  const version = flags.string("target-version");
  return {
    fileSystem: new NodeFileSystem(),
    release: version === "" ? null : parseRelease(version),
    dataDirectory: flags.string("data-dir") || `${flags.string("name")}.etcd`,
    walDirectory: flags.string("wal-dir") || null,
  };
}

export function readCluster(
  flags: FlagSet,
  initialCluster = flags.string("initial-cluster"),
): Promise<Cluster> {
  return newCluster({
    name: flags.string("name"),
    initialCluster,
    token: flags.string("initial-cluster-token"),
    peerUrls: flags.list("initial-advertise-peer-urls"),
  });
}

/** Formats members as a value of `--initial-cluster`, sorted by name. */
export function memberList(members: readonly Pick<Member, "name" | "peerUrls">[]): string {
  return members
    .flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`))
    .sort()
    .join();
}

/** The error for a source whose members cannot be used. */
export function membersError(reason: string): CommandError {
  const advice = "Pass the same --initial-cluster NAME=PEER_URL,... on every host.";
  return new CommandError(ExitCode.Error, `${reason}\n${advice}`);
}

/** Returns the cluster that `voters` form. Rejects unless the local member is one of them. */
export async function clusterOfVoters(flags: FlagSet, voters: readonly Member[]): Promise<Cluster> {
  const list = memberList(voters);
  const reject = (problem: string) => membersError(`${problem}; the source's voters are ${list}`);
  const names = new Set(voters.map(({ name }) => name));
  if (names.has("")) throw reject("a voter has no name, because it never started");
  if (names.size < voters.length) throw reject("two voters have the same name");
  const name = flags.string("name");
  const peerUrls = flags.list("initial-advertise-peer-urls");
  const local = memberList([{ name, peerUrls }]);
  if (!voters.some((voter) => memberList([voter]) === local))
    throw reject(`this member, ${local}, is not a voter`);
  return await readCluster(flags, list);
}
