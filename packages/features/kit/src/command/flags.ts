/** The global flags of `kvorum`. */

import type { FlagSpec } from "@kvorum/command-kit";
import { globalFlags as etcdctlFlags } from "@kvorum/connection/flags";

export const FORMATS = ["simple", "table", "json"] as const;
export type Format = (typeof FORMATS)[number];

/** etcdctl's connection flags and `--write-out`. */
export const globalFlags: readonly FlagSpec[] = etcdctlFlags
  .filter(({ name }) => name !== "hex")
  .map((flag) =>
    flag.name === "write-out"
      ? { ...flag, usage: `set the output format (${FORMATS.join(", ")})`, choices: FORMATS }
      : flag,
  );

/** The exit code of `--check` if the cluster differs from a file. No error uses it. */
export const DIFFERS_EXIT_CODE = 7;
