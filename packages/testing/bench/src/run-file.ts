/** A run's raw measurements on disk. The file is updated after every sample, and `--resume` reads it. */

import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { repositoryRoot } from "@kvorum/testkit";
import type { Progress } from "./recorder.ts";
import type { Setup } from "./report/setup.ts";

export interface RunFile {
  readonly setup: Setup;
  /** The arguments that the run was started with. */
  readonly args: readonly string[];
  readonly progress: Progress;
}

export function newRunPath(): string {
  const time = new Date().toISOString().replaceAll(/[:.]/g, "-");
  return join(repositoryRoot, ".bench", `${time}.json`);
}

export function writeRunFile(path: string, run: RunFile): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.new`, JSON.stringify(run));
  renameSync(`${path}.new`, path);
}

export function readRunFile(path: string): RunFile {
  const run = JSON.parse(readFileSync(path, "utf8")) as Partial<RunFile> | null;
  if (!run?.setup || !run.args || !run.progress) throw new Error(`${path} is not a run file`);
  return run as RunFile;
}
