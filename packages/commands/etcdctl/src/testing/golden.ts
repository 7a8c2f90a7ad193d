/**
 * Replays the command lines recorded with etcd 3.7.1 against a member and compares the output.
 *
 * The recordings are shell commands that run `etcdctl`. Here `etcdctl` is a wrapper script that
 * adds the member's endpoint unless the command specifies its own endpoints. Commands without shell
 * syntax run in-process, which is twenty times faster. Values that vary between runs (durations,
 * timestamps and source locations in log lines, uncaptured lease IDs) are normalized on both sides
 * before the comparison. Members are started by member-process.ts.
 */

import { spawn } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts, recordedCommands, repositoryRoot } from "@kvorum/base/testing";
import { runWords } from "./run-words.ts";

export interface GoldenLine {
  readonly n: number;
  readonly scenario: string;
  readonly cmd: string;
  readonly stdin?: string;
  /** Expected stdout, or null if it is not compared. */
  readonly stdout?: string | null;
  readonly stderr?: string | null;
  readonly exit?: number;
  /** If false, the result was not recorded and the command runs only for its side effects. */
  readonly recorded?: boolean;
  /** Whether the result is nondeterministic, even with the real binaries. */
  readonly unstable?: boolean;
}

export interface Printed {
  readonly stdout: string | null;
  readonly stderr: string | null;
  readonly exit: number;
}

export interface GoldenOutcome {
  readonly line: GoldenLine;
  readonly result: "equal" | "different" | "not compared";
  /** The expected output after normalization. */
  readonly expected: Printed | null;
  readonly actual: Printed;
}

/**
 * Time limit for a recorded `timeout` command whose output is known. The limit is generous to allow
 * for a busy host. The command is killed as soon as it has printed the expected output.
 */
const OUTPUT_LIMIT_SECONDS = 40;
/** Run time for commands that print nothing or whose output is ignored. */
const SILENT_SECONDS = 0.8;
/** Run time for piped commands, which print only when they are terminated. */
const PIPED_SECONDS = 3;
/** How long to wait for extra output after a command has printed the expected output. */
const EXCESS_MS = 150;
/** The exit code of `timeout` when it has killed the command. */
const TIMED_OUT_EXIT = 124;
/**
 * Hard time limit after which a command is killed. Only one recorded command never exits by itself.
 */
const LINE_LIMIT_MS = 60_000;
/**
 * Longer timeouts for a busy host, where etcdctl's defaults may be too short. This mainly affects
 * logins, because password checks are expensive.
 */
const LONG_TIMEOUTS = { ETCDCTL_DIAL_TIMEOUT: "50s", ETCDCTL_COMMAND_TIMEOUT: "50s" } as const;
/** Factor by which a command's explicit timeouts and SILENT_SECONDS are multiplied in a retry. */
const LONGER_TIMEOUTS = 20;
/**
 * The run is aborted after this many commands have hung. Otherwise, a hung member would make every
 * remaining command wait for its timeout.
 */
const MAX_UNENDED_LINES = 3;

/** The repository root, resolved relative to the compiled file. */

export function loadGoldenLines(): readonly GoldenLine[] {
  return recordedCommands("etcdctl") as GoldenLine[];
}

/**
 * Runs the lines in order, in a fresh directory, against one member.
 *
 * @param endpoint - the `host:port` that replaces 127.0.0.1:2379 in the recording
 * @param etcdctl - the executable and its leading arguments
 */
export async function runGoldenLines(options: {
  lines: readonly GoldenLine[];
  endpoint: string;
  etcdctl: readonly string[];
}): Promise<readonly GoldenOutcome[]> {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-golden-"));
  const programs = join(directory, "bin");
  const work = join(directory, "work");
  mkdirSync(programs);
  mkdirSync(work);
  writeWrapper(join(programs, "etcdctl"), options.etcdctl, options.endpoint);
  symlinkSync(join(repositoryRoot, "bin/etcdutl"), join(programs, "etcdutl"));
  const leases = new Map<string, string>();
  const [closedPort] = await freePorts(1);
  const closedEndpoint = `127.0.0.1:${closedPort}`;
  const { endpoint } = options;
  const outcomes: GoldenOutcome[] = [];
  try {
    for (const line of options.lines) {
      if (outcomes.filter(({ actual }) => actual.exit === -1).length >= MAX_UNENDED_LINES) {
        throw new Error(`lines do not end any more:\n${outcomes.slice(-3).map(describeOutcome)}`);
      }
      outcomes.push(await runLine(line, { programs, work, leases, endpoint, closedEndpoint }));
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return outcomes;
}

/** Formats a failed comparison: the command, and its expected and actual output. */
export function describeOutcome(outcome: GoldenOutcome): string {
  const { line, expected, actual } = outcome;
  return [
    `line ${line.n} (${line.scenario}): ${line.cmd}`,
    `  expected ${JSON.stringify(expected)}`,
    `  actual   ${JSON.stringify(actual)}`,
  ].join("\n");
}

interface RunContext {
  readonly programs: string;
  readonly work: string;
  /** Maps placeholders such as `L1` to hexadecimal lease IDs. */
  readonly leases: Map<string, string>;
  readonly endpoint: string;
  /** An endpoint with no listener. Replaces port 1 in the recording. */
  readonly closedEndpoint: string;
}

const CLOSED = "127.0.0.1:1";

/** Whether the command has no expected output to wait for. */
const isSilent = (line: GoldenLine): boolean =>
  line.recorded === false || (line.exit === TIMED_OUT_EXIT && !line.stdout);

async function runLine(line: GoldenLine, context: RunContext): Promise<GoldenOutcome> {
  const outcome = await runLineOnce(line, context, {
    pipedSeconds: PIPED_SECONDS,
    timeoutFactor: 1,
  });
  const isHurried = isSilent(line) || /^timeout \d+ .*\||-timeout=\d/.test(line.cmd);
  // On a busy host the command may have timed out too early, so retry with longer timeouts. Like
  // Go's etcdctl, a silent command logs a warning if it is interrupted during its first request.
  return isHurried && outcome.result === "different"
    ? await runLineOnce(line, context, {
        pipedSeconds: OUTPUT_LIMIT_SECONDS,
        timeoutFactor: LONGER_TIMEOUTS,
      })
    : outcome;
}

async function runLineOnce(
  line: GoldenLine,
  context: RunContext,
  {
    pipedSeconds,
    timeoutFactor,
  }: { readonly pipedSeconds: number; readonly timeoutFactor: number },
): Promise<GoldenOutcome> {
  const isTimed = /^(?:\S+=\S+ )?timeout \d+ /.test(line.cmd);
  const awaited =
    isTimed && line.exit === TIMED_OUT_EXIT && line.recorded !== false && line.stdout
      ? normalise(line.stdout, context)
      : null;
  const seconds = isSilent(line)
    ? SILENT_SECONDS * timeoutFactor
    : line.cmd.includes("|") && awaited === null
      ? pipedSeconds
      : OUTPUT_LIMIT_SECONDS;
  const command = fillLeases(line.cmd, context.leases)
    .replaceAll("127.0.0.1:2379", context.endpoint)
    .replace(/\b127\.0\.0\.1:1\b/g, context.closedEndpoint)
    .replace(/^((?:\S+=\S+ )?)timeout \d+ /, `$1timeout ${seconds} `)
    .replace(/(?<=-timeout=)\d+(?=m?s)/g, (time) => String(Number(time) * timeoutFactor));
  const words = plainWords(command);
  // --debug prints all settings, so the timeouts must not be overridden.
  const env = command.includes("--debug") ? {} : LONG_TIMEOUTS;
  const raw =
    words === null
      ? await runShell(command, line.stdin ?? "", {
          env,
          programs: context.programs,
          work: context.work,
          isComplete: (stdout) => awaited !== null && normalise(stdout, context) === awaited,
        })
      : await runInside(words, { input: line.stdin ?? "", env }, context);
  const granted = /^lease ([0-9a-f]{16}) granted/m.exec(raw.stdout);
  if (granted !== null && line.recorded === false) {
    context.leases.set(`L${context.leases.size + 1}`, granted[1]!);
  }
  const actual: Printed = {
    stdout: normalise(raw.stdout, context),
    stderr: normalise(raw.stderr, context),
    exit: raw.exit,
  };
  const isComparable = line.recorded !== false && line.unstable !== true;
  if (!isComparable) return { line, result: "not compared", expected: null, actual };
  const expected: Printed = {
    stdout: line.stdout === null ? null : normalise(line.stdout ?? "", context),
    stderr: line.stderr === null ? null : normalise(line.stderr ?? "", context),
    exit: line.exit ?? 0,
  };
  const isEqual =
    expected.exit === actual.exit &&
    (expected.stdout === null || expected.stdout === actual.stdout) &&
    (expected.stderr === null || expected.stderr === actual.stderr);
  return { line, result: isEqual ? "equal" : "different", expected, actual };
}

function fillLeases(text: string, leases: ReadonlyMap<string, string>): string {
  return text.replace(/<(L\d+)(:dec)?>/g, (placeholder, name: string, decimal?: string) => {
    const id = leases.get(name);
    if (id === undefined) return placeholder;
    return decimal === undefined ? id : BigInt(`0x${id}`).toString();
  });
}

function normalise(text: string, context: RunContext): string {
  const port = context.endpoint.slice(context.endpoint.indexOf(":"));
  const withEndpoint = fillLeases(text, context.leases)
    .replaceAll(context.endpoint, "127.0.0.1:2379")
    .replaceAll(context.closedEndpoint, CLOSED)
    .replaceAll(`localhost${port}`, "localhost:2379")
    // Apply the same replacement to hex dumps.
    .replaceAll(hexDump(`localhost${port}`), hexDump("localhost:2379"));
  const lines = withEndpoint.split("\n").map((line) => normaliseLine(line, context.leases));
  const joined = lines.join("\n");
  // The column widths of this table depend on the length of the printed durations.
  return /│ +TOOK/.test(joined)
    ? joined.replace(/ +│/g, " │").replace(/─+/g, "─").replace(/│ +/g, "│ ")
    : joined;
}

function hexDump(text: string): string {
  return [...Buffer.from(text)].map((byte) => ` ${byte.toString(16)}`).join("");
}

function normaliseLine(line: string, leases: ReadonlyMap<string, string>): string {
  if (line.startsWith('{"level":')) return normaliseLogLine(line);
  const known = new Set([...leases.values()].map((id) => BigInt(`0x${id}`).toString()));
  return line
    .replace(/(took[ =]*|"Took" : )[0-9.]+(?:ns|µs|ms|s)/g, "$1<duration>")
    .replace(/remaining\([0-9]+s\)|"ttl":[0-9]+,|"TTL" : [0-9]+$/g, "<remaining>")
    .replace(/"(dbSize|dbSizeInUse|raftIndex|raftAppliedIndex)":[0-9]+/g, '"$1":<varies>')
    .replace(/│ +[0-9.]+(?:ns|µs|ms|s) │/g, "│ <duration> │")
    .replace(/"ID"( : |:)([0-9]{16,})/g, (all, separator: string, id: string) =>
      known.has(id) || id === "10276657743932975437" ? all : `"ID"${separator}<id>`,
    );
}

/** Removes timestamps, source locations and connection details from a log line. */
function normaliseLogLine(line: string): string {
  const {
    ts: _ts,
    caller: _caller,
    target: _target,
    peer,
    ...rest
  } = JSON.parse(line) as {
    readonly [name: string]: unknown;
  };
  const shownPeer =
    typeof peer === "string" ? peer.replace(/LocalAddr: '[^']*'/, "LocalAddr: <address>") : null;
  return JSON.stringify({ ...rest, peer: shownPeer });
}

/**
 * Returns the arguments after `etcdctl`, or null if the command needs a shell. A command needs a
 * shell if it uses shell syntax or if it refers to files, whose paths are relative to the working
 * directory.
 */
function plainWords(command: string): readonly string[] | null {
  if (!command.startsWith("etcdctl") || command.startsWith("etcdctl snapshot")) return null;
  const words: string[] = [];
  let rest = command.trim();
  while (rest !== "") {
    const word = /^(?:"([^"\\$`]*)"|'([^']*)'|([^\s"'\\$`|&;<>()*?[#~]+))(?=\s|$)\s*/.exec(rest);
    if (word === null) return null;
    words.push(word[1] ?? word[2] ?? word[3]!);
    rest = rest.slice(word[0].length);
  }
  return words.slice(1);
}

async function runInside(
  words: readonly string[],
  process: { readonly input: string; readonly env: { readonly [name: string]: string } },
  context: RunContext,
): Promise<{ stdout: string; stderr: string; exit: number }> {
  const namesEndpoints = words.some((word) => word.startsWith("--endpoints"));
  const all = namesEndpoints ? words : ["--endpoints", context.endpoint, ...words];
  const limit = new Promise<{ stdout: string; stderr: string; exit: number }>((resolve) => {
    setTimeout(() => resolve({ stdout: "", stderr: "TIMEOUT", exit: -1 }), LINE_LIMIT_MS).unref();
  });
  return await Promise.race([runWords(all, process), limit]);
}

function writeWrapper(path: string, program: readonly string[], endpoint: string): void {
  const quoted = program.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
  writeFileSync(
    path,
    [
      "#!/bin/sh",
      'for word in "$@"; do',
      `  case $word in --endpoints*) exec ${quoted} "$@" ;; esac`,
      "done",
      `[ -n "\${ETCDCTL_ENDPOINTS-}" ] && exec ${quoted} "$@"`,
      `exec ${quoted} --endpoints ${endpoint} "$@"`,
      "",
    ].join("\n"),
  );
  chmodSync(path, 0o755);
}

function runShell(
  command: string,
  stdin: string,
  options: {
    env: { readonly [name: string]: string };
    programs: string;
    work: string;
    isComplete: (stdout: string) => boolean;
  },
): Promise<{ stdout: string; stderr: string; exit: number }> {
  return new Promise((resolve, reject) => {
    const child = spawn("bash", ["-c", command], {
      cwd: options.work,
      env: {
        ...cleanEnvironment(),
        ...options.env,
        PATH: `${options.programs}:${process.env["PATH"] ?? ""}`,
      },
      stdio: ["pipe", "pipe", "pipe"],
      // Use a separate process group, so that a hung command can be killed along with its children.
      detached: true,
    });
    let isEnded = false;
    const end = () => {
      if (!isEnded) process.kill(-child.pid!, "SIGKILL");
      isEnded = true;
    };
    let isComplete = false;
    const limit = setTimeout(end, LINE_LIMIT_MS);
    const stdout: Buffer[] = [];
    const stderr: Buffer[] = [];
    child.stdout.on("data", (chunk: Buffer) => {
      stdout.push(chunk);
      if (isComplete || !options.isComplete(Buffer.concat(stdout).toString("utf8"))) return;
      isComplete = true;
      setTimeout(end, EXCESS_MS);
    });
    child.stderr.on("data", (chunk: Buffer) => stderr.push(chunk));
    child.stdin.on("error", () => {}); // The command may exit without reading its input.
    child.stdin.end(stdin);
    child.on("error", reject);
    child.on("close", (code) => {
      isEnded = true;
      clearTimeout(limit);
      resolve({
        stdout: Buffer.concat(stdout).toString("utf8"),
        stderr: Buffer.concat(stderr).toString("utf8"),
        exit: code ?? (isComplete ? TIMED_OUT_EXIT : -1),
      });
    });
  });
}

function cleanEnvironment(): NodeJS.ProcessEnv {
  const environment = { ...process.env };
  for (const name of Object.keys(environment)) {
    if (name.startsWith("ETCDCTL_")) delete environment[name];
  }
  return environment;
}
