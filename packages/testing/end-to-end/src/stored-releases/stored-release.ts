/**
 * Helpers for the data directories of past releases in fixtures/releases. The directory of each
 * release contains:
 * - the data of a member that was stopped cleanly, as an archive
 * - the data of a member that was killed with auth enabled, as an archive
 * - a saved snapshot
 * - the expected contents of these files
 */

import { spawnSync } from "node:child_process";
import { readdirSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { freePorts, MemberProcess, repositoryRoot, type ServerCommand } from "@kvorum/testkit";
import { Client, type Credentials, grpcConnector } from "@kvorum/transport";

export const RELEASES_FOLDER: string = join(
  repositoryRoot,
  "packages/testing/end-to-end/fixtures/releases",
);

/** The member name used in the fixtures. */
export const MEMBER_NAME = "rel";

export function storedReleases(): readonly string[] {
  return readdirSync(RELEASES_FOLDER, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);
}

/** Creates a member without starting it, so that the caller can populate its data directory. */
export function prepareMember(
  command: ServerCommand,
  flags: readonly string[] = [],
): Promise<MemberProcess> {
  return MemberProcess.prepare({
    command,
    name: MEMBER_NAME,
    flags: ["--snapshot-count", "200", "--bcrypt-cost", "4", ...flags],
  });
}

/** Starts a stopped member with the Consul API, and returns the API's URL. */
export async function startWithConsul(member: MemberProcess): Promise<string> {
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const { flags } = member;
  member.flags = [...flags, `--listen-consul-urls=${url}`];
  await member.start();
  member.flags = flags;
  return url;
}

export function clientOf(member: MemberProcess, credentials: Credentials | null = null): Client {
  return new Client({
    endpoints: [member.clientUrl],
    connect: grpcConnector({ tls: null }),
    credentials,
    callTimeoutMs: 30_000,
  });
}

/**
 * Runs a command to completion.
 * @throws Error with the command's output if it fails.
 */
export function runProgram(program: string, args: readonly string[]): void {
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: "utf8" });
  if (status !== 0) {
    throw new Error(`${program} ${args.join(" ")} failed: ${error ?? `${stdout}${stderr}`}`);
  }
}

/** Replaces the member's empty data directory with the contents of `archive`. */
export function unpackData(archive: string, member: MemberProcess): void {
  const parent = dirname(member.dataDirectory);
  rmSync(member.dataDirectory, { recursive: true });
  runProgram("tar", ["xzf", archive, "-C", parent]);
  const name = archive.replace(/^.*\/([^/]+)\.tar\.gz$/, "$1");
  renameSync(join(parent, name), member.dataDirectory);
}
