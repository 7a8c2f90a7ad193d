import { badArguments } from "@kvorum/command-kit";
import { defineRun } from "@kvorum/feature-kit/command";
import { wrapExpectedError } from "@kvorum/offline";
import { compareEndpoints } from "./compare-endpoints.ts";
import { recoverDirectory } from "./recover-directory.ts";

const DIRECTORY_FLAGS = ["apply", "wal-dir", "if-member", "assume-lost"];

export const run = defineRun(async (session) => {
  if (session.flags.string("data-dir") !== "") {
    return await recoverDirectory(session).catch((error: unknown) => {
      throw wrapExpectedError(error);
    });
  }
  const stray = DIRECTORY_FLAGS.find((name) => session.flags.isChanged(name));
  if (stray !== undefined) {
    throw badArguments(`--${stray} requires --data-dir, on the host of a stopped member`);
  }
  return await compareEndpoints(session);
});
