/**
 * Checks the top level of the data directory before anything is opened or bound.
 * docs/spec/etcd-command.md 8.4. The storage layer checks the contents of `member/`.
 */

import { readdirSync } from "node:fs";
import { RESTORED_PART } from "@kvorum/storage";
import { goErrorText, type Logger } from "@kvorum/telemetry";

const MEMBER = "member";
const PROXY = "proxy";
/** The data that `--join-after-damage`, `--join-after-removal` and a restore have set aside. */
const SET_ASIDE = /^((damaged|replaced)-\d+|member\.removed)$/;

export interface DirectoryRejection {
  readonly text: string;
  /**
   * The exit code is 2 if the directory holds only proxy data, because etcd panics in that case.
   */
  readonly exitCode: 1 | 2;
}

/**
 * Returns the reason why a member cannot start in `directory`, or null. Logs a warning for each
 * unexpected file.
 * @throws Error if the directory cannot be read. A missing directory is not an error.
 */
export function dataDirectoryRejection(
  directory: string,
  logger: Logger,
): DirectoryRejection | null {
  let names: readonly string[];
  try {
    names = readdirSync(directory).sort();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw new Error(`cannot access data directory: ${goErrorText(error)}`, { cause: error });
  }
  for (const filename of names) {
    if (filename === MEMBER || filename === PROXY || SET_ASIDE.test(filename)) continue;
    logger.warn("found invalid file under data directory", { filename, "data-dir": directory });
  }
  // A restore is incomplete. Bootstrapping now would serve an empty cluster instead of the restored
  // data.
  if (names.includes(RESTORED_PART) && !names.includes(MEMBER)) {
    return { text: "invalid datadir; a restore has not been completed in it", exitCode: 1 };
  }
  if (!names.includes(PROXY)) return null;
  return names.includes(MEMBER)
    ? { text: "invalid datadir; both member and proxy directories exist", exitCode: 1 }
    : { text: "v2 http proxy has already been deprecated in 3.6", exitCode: 2 };
}
