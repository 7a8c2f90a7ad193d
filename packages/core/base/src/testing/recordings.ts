/** Reads the recorded output of etcd 3.7.1. The README next to the files explains their fields. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "./shared-files.ts";

/** Returns the non-empty lines of a recording, such as `metrics-3.7.1.tsv`. */
export function recordedLines(file: string): string[] {
  const path = join(repositoryRoot, "packages/core/base/testdata/etcd-3.7.1", file);
  return readFileSync(path, "utf8")
    .split(/\r?\n/)
    .filter((line) => line !== "");
}

/** Returns the parsed lines of a recording of commands. */
export function recordedCommands(name: "etcdctl" | "gateway" | "start-errors"): unknown[] {
  return recordedLines(`${name}-3.7.1.jsonl`).map((line): unknown => JSON.parse(line));
}
