/**
 * The published results, as a list of benchmark runs. Each run records how it was measured, and
 * keeps the rows that no later run has replaced.
 */

import { execFileSync } from "node:child_process";
import { cpus, release, totalmem } from "node:os";
import { repositoryRoot, type ServerCommand } from "@kvorum/testkit";
import type { Row } from "./rows.ts";

export interface Run {
  readonly date: string;
  readonly commit: string;
  readonly host: string;
  readonly node: string;
  /** The version of each server other than the one built from `commit`. */
  readonly compared: string;
  readonly command: string;
  readonly rows: readonly Row[];
}

/**
 * Adds a run and removes all earlier rows for the same cases, so that a case never mixes results
 * that were measured in different ways.
 */
export function mergeRun(runs: readonly Run[], added: Run): Run[] {
  const cases = new Set(added.rows.map((row) => row.case));
  return [
    ...runs.map((run) => ({ ...run, rows: run.rows.filter((row) => !cases.has(row.case)) })),
    added,
  ].filter((run) => run.rows.length > 0);
}

/** Formats runs as JSON with one row per line, so that diffs are readable. */
export function formatRuns(runs: readonly Run[]): string {
  const formatted = runs.map(({ rows, ...method }) => {
    const lines = rows.map((row) => `  ${JSON.stringify(row)}`).join(",\n");
    return `${JSON.stringify(method).slice(0, -1)},"rows":[\n${lines}\n]}`;
  });
  return `[\n${formatted.join(",\n")}\n]\n`;
}

export function describeRun(options: {
  readonly args: readonly string[];
  readonly servers: readonly ServerCommand[];
  /** The commit of the server labelled `previous`. */
  readonly previous: string;
  readonly rows: readonly Row[];
}): Run {
  const memory = `${(totalmem() / 1e9).toFixed(0)} GB`;
  const versionOf = ({ label, argv: [program, ...args] }: ServerCommand): string =>
    label === "previous"
      ? options.previous
      : firstLine(program, [...args, "--version"]).replace("etcd Version: ", "");
  return {
    date: new Date().toISOString().slice(0, 10),
    commit: firstLine("git", ["rev-parse", "--short=8", "HEAD"]),
    host: `${cpus().length} cores of ${cpus()[0]?.model ?? "unknown"}, ${memory}, Linux ${release()}`,
    node: process.version,
    compared: options.servers
      .filter((server) => server.label !== "kvorum")
      .map((server) => `${server.label} ${versionOf(server)}`)
      .join(", "),
    command: commandLine(options.args),
    rows: options.rows,
  };
}

/** The command as a user would type it, without local paths. */
export function commandLine(args: readonly string[]): string {
  const shown = args
    .filter((arg) => arg !== "--save")
    .map((arg, i, all) =>
      all[i - 1] === "--directory"
        ? "PATH"
        : arg.replace(/^(--directory=)(.*)|=[^=]*\/.*/, (_, flag) => `${flag ?? "="}PATH`),
    )
    .map((arg) => (/\s/.test(arg) ? `"${arg}"` : arg));
  return shown.length === 0 ? "npm run bench" : `npm run bench -- ${shown.join(" ")}`;
}

function firstLine(program: string, args: readonly string[]): string {
  try {
    const output = execFileSync(program, args, {
      cwd: repositoryRoot,
      encoding: "utf8",
      stdio: "pipe",
    });
    return output.split("\n", 1)[0]!.trim();
  } catch {
    return "unknown";
  }
}
