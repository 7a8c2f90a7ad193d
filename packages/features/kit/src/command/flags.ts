/** The global flags, and helpers for declaring a command's flags. */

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

export function duration(name: string, usage: string, defaultMs = 0): FlagSpec {
  return { name, type: "duration", defaultValue: BigInt(defaultMs) * 1_000_000n, usage };
}

/** A flag that takes comma-separated values and may be repeated. */
export function list(name: string, usage: string): FlagSpec {
  return { name, type: "list", defaultValue: [], usage };
}
