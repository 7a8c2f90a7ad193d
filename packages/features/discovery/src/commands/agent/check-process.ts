/** Starts the process of a command check, so that it can be killed together with its children. */

import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { join } from "node:path";

const IS_WINDOWS = process.platform === "win32";

/** Runs a string with /bin/sh, or on Windows with cmd.exe. */
export function startCheck(command: string | readonly string[]): ChildProcess {
  // A check must not inherit the agent's credentials. Windows ignores the case of names.
  const credential = IS_WINDOWS ? /^ETCDCTL_/i : /^ETCDCTL_/;
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !credential.test(name)),
  );
  const options: SpawnOptions = {
    env,
    // A separate process group lets a timeout kill the command's children too.
    detached: !IS_WINDOWS,
    windowsHide: true,
    stdio: ["ignore", "pipe", "pipe"],
  };
  if (typeof command === "string") return spawn(command, { ...options, shell: true });
  return spawn(command[0] ?? "", command.slice(1), options);
}

export function killCheck(child: ChildProcess): void {
  if (IS_WINDOWS) {
    killTree(child);
    return;
  }
  try {
    process.kill(-child.pid!, "SIGKILL");
  } catch {
    // The group has already exited.
  }
}

/** Windows has no process groups that can be killed. */
function killTree(child: ChildProcess): void {
  // Another process may already have the ID of one that has exited.
  if (child.pid === undefined || child.exitCode !== null) return;
  const taskkill = join(process.env["SystemRoot"] ?? "C:\\Windows", "System32", "taskkill.exe");
  const killChild = (): void => void child.kill();
  spawn(taskkill, ["/pid", String(child.pid), "/t", "/f"], { stdio: "ignore", windowsHide: true })
    .on("error", killChild)
    .on("exit", killChild);
}
