/** Describes what a run measures, and on which host. */

import { execFileSync } from "node:child_process";
import { cpus, release, totalmem } from "node:os";
import { repositoryRoot, type ServerCommand } from "@kvorum/testkit";

export interface Setup {
  readonly date: string;
  readonly commit: string;
  readonly host: string;
  readonly node: string;
  /** The version of the server labelled `etcd`, or null if the run has none. */
  readonly etcd: string | null;
  readonly command: string;
}

/** The files that can affect a measurement. `--save` changes none of them. */
const MEASURED_PATHS = ["bin", "packages", "scripts", ":!*.md", ":!*/results.json"];

export function describeSetup(args: readonly string[], servers: readonly ServerCommand[]): Setup {
  const memory = `${(totalmem() / 1e9).toFixed(0)} GB`;
  const etcd = servers.find((server) => server.label === "etcd");
  const commit = firstLine("git", ["rev-parse", "--short=8", "HEAD"]);
  const change = firstLine("git", ["status", "--porcelain", "-uno", "--", ...MEASURED_PATHS]);
  return {
    date: new Date().toISOString().slice(0, 10),
    commit: change === "" ? commit : `${commit} with local changes`,
    host: `${cpus().length} cores of ${cpus()[0]?.model ?? "unknown"}, ${memory}, Linux ${release()}`,
    node: process.version,
    etcd: etcd ? firstLine(etcd.argv[0], ["--version"]).replace("etcd Version: ", "") : null,
    command: commandLine(args),
  };
}

/** @throws Error unless samples of both setups may be combined into one run. */
export function checkSameSetup(stored: Setup, current: Setup): void {
  for (const key of ["commit", "host", "node", "etcd"] as const) {
    if (stored[key] === current[key]) continue;
    throw new Error(`--resume: the run's ${key} was ${stored[key]}, but now it is ${current[key]}`);
  }
}

/** The command that reproduces the published figures, without local paths. */
export function commandLine(args: readonly string[]): string {
  const shown = args
    .filter(
      (arg, i) =>
        !/^--(save|json|previous|time-limit)\b/.test(arg) &&
        !/^--(previous|time-limit)$/.test(args[i - 1] ?? ""),
    )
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
