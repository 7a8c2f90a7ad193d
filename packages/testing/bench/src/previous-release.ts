/** Builds an earlier commit of this repository as a baseline for comparison. */

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { repositoryRoot, type ServerCommand } from "@kvorum/testkit";

/** The last release. Update it after each release. */
export const PREVIOUS_RELEASE = "a68358db";

/** Builds `revision` in the user's cache directory, unless it was built before. */
export function buildPrevious(revision: string, log: (line: string) => void): ServerCommand {
  const run = (cwd: string, program: string, ...args: string[]): string =>
    execFileSync(program, args, { cwd, encoding: "utf8", stdio: "pipe" }).trim();
  let commit: string;
  try {
    commit = run(
      repositoryRoot,
      "git",
      "rev-parse",
      "--verify",
      "--end-of-options",
      `${revision}^{commit}`,
    );
  } catch (cause) {
    throw new Error(`--previous ${revision}: not a commit of this repository`, { cause });
  }
  const cache = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "kvorum-bench");
  const directory = join(cache, commit);
  const stamp = join(directory, ".built");
  if (!existsSync(stamp)) {
    log(`building ${revision} in ${directory}`);
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(cache, { recursive: true });
    run(cache, "git", "clone", "--quiet", "--no-checkout", repositoryRoot, directory);
    run(directory, "git", "checkout", "--quiet", commit);
    run(directory, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund");
    run(directory, "npm", "run", "build");
    writeFileSync(stamp, "");
  }
  return { label: "previous", argv: [join(directory, "bin/etcd")], isKvorum: true };
}
