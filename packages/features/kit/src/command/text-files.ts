/** Reads the files that operators write, with errors that name the file. */

import { readFileSync } from "node:fs";
import { decodeTextFile, messageOf } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";

/** Adds the path to the message of any error. */
export function inFile<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new CommandError(ExitCode.Error, `${path}: ${messageOf(error)}`, error);
  }
}

export const readTextFile = (path: string): string =>
  inFile(path, () => decodeTextFile(readFileSync(path)));
