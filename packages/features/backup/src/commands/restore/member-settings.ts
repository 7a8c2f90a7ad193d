/** The member to restore, from the flags and from `--config-file`. */

import { readFileSync } from "node:fs";
import { CommandError, ExitCode, type FlagSet } from "@kvorum/command-kit";
import { newCluster, parseRelease, type RestoreTarget } from "@kvorum/offline";
import { ConfigFileError, readConfigFile } from "@kvorum/server-core/settings";
import { NodeFileSystem } from "@kvorum/storage";
import type { Member } from "@kvorum/store";

export type Cluster = RestoreTarget["cluster"];
export type Destination = Omit<RestoreTarget, "cluster">;

/** Sets the flags that are absent from the command line to the file's values. */
export function applyConfigFile(flags: FlagSet): void {
  const path = flags.string("config-file");
  try {
    const draft = readConfigFile(path, readFileSync);
    draft.settle();
    const { settings } = draft;
    const values = {
      name: settings.name,
      "data-dir": settings["data-dir"],
      "wal-dir": settings["wal-dir"],
      "initial-advertise-peer-urls": settings["initial-advertise-peer-urls"]
        .map(({ text }) => text)
        .join(),
    };
    for (const [name, value] of Object.entries(values)) {
      if (!flags.isChanged(name)) flags.set(flags.specs.find((one) => one.name === name)!, value);
    }
  } catch (error) {
    if (!(error instanceof ConfigFileError)) throw error;
    throw new CommandError(ExitCode.Error, `--config-file: ${error.message}`, error);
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
