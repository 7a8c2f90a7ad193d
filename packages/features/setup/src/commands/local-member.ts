/** One member of a local cluster, as a child process that logs to its folder. */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { HttpClient } from "@kvorum/net";
import { type Member, metricsUrl } from "../cluster/inventory.ts";
import { CONFIG_FILE } from "../cluster/layout.ts";

const PROBE_TIMEOUT_MS = 2000;

export class LocalMember {
  readonly member: Member;
  /** Resolves with a description of the exit. */
  readonly exited: Promise<string>;
  readonly #child: ChildProcess;

  constructor(directory: string, member: Member) {
    this.member = member;
    const logPath = join(directory, member.name, "etcd.log");
    // The etcd on the PATH may be Go's. The release's executable also accepts this form.
    const script = join(dirname(realpathSync(process.argv[1]!)), "etcd");
    const log = openSync(logPath, "a");
    try {
      const args = [script, "--config-file", join(directory, member.name, CONFIG_FILE)];
      this.#child = spawn(process.execPath, args, { stdio: ["ignore", log, log] });
    } finally {
      closeSync(log);
    }
    this.exited = new Promise((resolve) => {
      this.#child.once("error", ({ message }) =>
        resolve(`${member.name} did not start: ${message}`),
      );
      this.#child.once("exit", (code, signal) => {
        const cause = code === 0 || code === null ? "" : ` ${lastError(logPath)}`;
        resolve(`${member.name} exited with ${signal ?? code}.${cause} See ${logPath}`);
      });
    });
  }

  stop(): void {
    this.#child.kill("SIGTERM");
  }
}

/** Returns the status of the member's `/readyz`, or null if nothing responds. */
export async function readyStatus(member: Member): Promise<number | null> {
  try {
    const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    return (await new HttpClient().send(metricsUrl(member), { path: "/readyz", signal })).status;
  } catch {
    return null;
  }
}

/** Returns the message of the log's last line, which need not be JSON. */
function lastError(logPath: string): string {
  let line = "";
  try {
    const text = readFileSync(logPath, "utf8").trimEnd();
    line = text.slice(text.lastIndexOf("\n") + 1);
    const { msg, error } = JSON.parse(line) as { msg?: string; error?: string };
    return `${error ?? msg}.`;
  } catch {
    return line;
  }
}
