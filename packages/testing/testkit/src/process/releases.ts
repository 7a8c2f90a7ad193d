/** The released commits of this repository, and builds of them for tests and benchmarks. */

import { execFile, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { repositoryRoot } from "@kvorum/base/testing";
import type { ServerCommand } from "./server-command.ts";

export interface Release {
  readonly version: string;
  /** Any git revision. */
  readonly commit: string;
}

export const LAST_RELEASE: Release = { version: "0.14.0", commit: "b5955dab" };

export interface BuiltRelease {
  /** The checkout, with its dependencies and bundles. It is shared, so do not modify it. */
  readonly root: string;
  readonly server: ServerCommand;
}

/** The value of a test's `skip` option. A source archive or a shallow clone lacks the commit. */
export function skipWithoutRelease({ commit }: Release = LAST_RELEASE): string | false {
  return fullCommitId(commit) === null && `not in the git history: ${commit}`;
}

/**
 * Checks out and builds a release in the user's cache directory, unless it is already there. The
 * first call takes about a minute. Concurrent calls are safe.
 */
export async function buildRelease(release: Release = LAST_RELEASE): Promise<BuiltRelease> {
  const commit = fullCommitId(release.commit);
  if (commit === null) throw new Error(`${release.commit} is not a commit of this repository`);
  const cache = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "kvorum-releases");
  const root = join(cache, commit);
  if (!existsSync(root)) {
    console.error(`building ${release.version} in ${root}`);
    await mkdir(cache, { recursive: true });
    const staging = await mkdtemp(`${root}.partial-`);
    try {
      await build(commit, staging);
      await rename(staging, root);
    } catch (error) {
      await rm(staging, { recursive: true, force: true });
      // Another process may have finished first.
      if (!existsSync(root)) throw error;
    }
  }
  const argv = [join(root, "bin/etcd")] as const;
  return { root, server: { label: release.version, argv, isKvorum: true } };
}

function fullCommitId(revision: string): string | null {
  const args = ["rev-parse", "--verify", "--end-of-options", `${revision}^{commit}`];
  const { status, stdout } = spawnSync("git", args, { cwd: repositoryRoot, encoding: "utf8" });
  return status === 0 ? stdout.trim() : null;
}

async function build(commit: string, cwd: string): Promise<void> {
  // The test runner moves NODE_EXTRA_CA_CERTS to this variable, and npm may need it.
  const env = { NODE_EXTRA_CA_CERTS: process.env["KVORUM_REGISTRY_CA_CERTS"], ...process.env };
  const run = (program: string, ...args: string[]) =>
    promisify(execFile)(program, args, { cwd, env });
  await run("git", "clone", "--quiet", "--no-checkout", repositoryRoot, ".");
  await run("git", "checkout", "--quiet", commit);
  await run("npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund");
  await run("npm", "run", "build", "--", "--skip-types");
}
