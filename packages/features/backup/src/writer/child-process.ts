/**
 * Starts a backup process. A worker thread is not used because it would share the member's libuv
 * thread pool, where I/O on a hung mount would block the WAL. In addition, not every platform can
 * kill a thread or lower its priority.
 */

import { fork } from "node:child_process";
import { constants, getPriority, setPriority } from "node:os";
import { fileURLToPath } from "node:url";
import { BackupError } from "@kvorum/archive";
import { isSetPriorityUnsafe } from "@kvorum/base/host";
import { connect, type Remote } from "./rpc.ts";

/**
 * In a bundle, the entry point is next to this file. scripts/release/executable/main.cjs depends on
 * the entry point's name.
 */
const ENTRY = import.meta.url.endsWith(".cjs") ? "./backup-process.cjs" : "./main.ts";
/** How much of the process's stderr is kept for the error message. */
const STDERR_CHARACTERS = 2000;

export interface BackupProcess<Calls> {
  readonly calls: Remote<Calls>;
  /** Resolves with the reason when the process has exited. */
  readonly exited: Promise<Error>;
  kill(): void;
}

export function startProcess<Calls>(
  role: "archiver" | "job",
  handlers: object,
  priority: "normal" | "low" = "normal",
): BackupProcess<Calls> {
  const child = fork(fileURLToPath(new URL(ENTRY, import.meta.url)), [role], {
    execArgv: [],
    serialization: "advanced",
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  let stderr = "";
  child.stderr?.on("data", (chunk) => {
    stderr = (stderr + chunk).slice(-STDERR_CHARACTERS);
  });
  const exited = new Promise<Error>((resolve) => {
    const report = (reason: string) =>
      resolve(new BackupError(`the backup process ${reason}`.trim()));
    child.on("error", (error) => report(`failed: ${error.message}`));
    child.on("close", (code, signal) => report(`exited with ${signal ?? code} ${stderr}`));
  });
  child.once("spawn", () => {
    if (isSetPriorityUnsafe()) return;
    const { PRIORITY_BELOW_NORMAL, PRIORITY_NORMAL } = constants.priority;
    const niceness = priority === "low" ? PRIORITY_BELOW_NORMAL : PRIORITY_NORMAL;
    try {
      // The member may have raised its own priority, which the child inherits.
      setPriority(child.pid!, Math.max(getPriority(), niceness));
    } catch {
      // Some sandboxes forbid this call. The process then runs at the same priority as the member.
    }
  });
  return { calls: connect(child, handlers, exited), exited, kill: () => child.kill("SIGKILL") };
}
