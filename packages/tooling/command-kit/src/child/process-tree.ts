/**
 * Signals a child process and its descendants. A process group would be simpler, but Node.js creates
 * one only in a new session, where the child has no terminal for prompts such as that of `sudo`.
 */

import { type ChildProcess, spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { textToBytes } from "@kvorum/base";

interface ListedProcess {
  readonly pid: number;
  readonly parent: number;
  /** Distinguishes the process from a later one with the same ID. */
  readonly startTime: string;
}

export class ProcessTree {
  readonly #root: ChildProcess;
  readonly #marker: Buffer | null;
  /** The start time of each descendant found so far, which may since have lost its parent. */
  readonly #known = new Map<number, string>();

  /**
   * @param marker - a `NAME=value` that only this tree has in its environment. On Linux, it
   *   identifies the descendants whose parent has exited.
   */
  constructor(root: ChildProcess, marker?: string) {
    this.#root = root;
    this.#marker = marker === undefined ? null : Buffer.from(textToBytes(`\0${marker}\0`));
  }

  get isRunning(): boolean {
    return isAlive(this.#root) || (process.platform !== "win32" && this.#find().length > 0);
  }

  /** Sends SIGTERM. Windows has no such signal, so the processes are killed there. */
  terminate(): void {
    if (process.platform === "win32") killWindowsTree(this.#root);
    else for (const pid of this.#find()) send(pid, "SIGTERM");
  }

  kill(): void {
    if (process.platform === "win32") {
      killWindowsTree(this.#root);
      return;
    }
    // Suspend the processes first, so that none can start another between the search and the kill.
    const seen = new Set<number>();
    for (let hasStopped = true; hasStopped;) {
      hasStopped = false;
      for (const pid of this.#find()) {
        if (!seen.has(pid) && send(pid, "SIGSTOP")) hasStopped = true;
        seen.add(pid);
      }
    }
    for (const pid of seen) send(pid, "SIGKILL");
  }

  #find(): number[] {
    const all = listProcesses();
    const found = new Set(isAlive(this.#root) ? [this.#root.pid!] : []);
    for (const { pid, startTime } of all) {
      if (this.#known.get(pid) === startTime || this.#hasMarker(pid)) found.add(pid);
    }
    // The iteration also visits the IDs that it adds.
    for (const pid of found) {
      for (const one of all) {
        if (one.pid === pid) this.#known.set(pid, one.startTime);
        else if (one.parent === pid) found.add(one.pid);
      }
    }
    return [...found];
  }

  #hasMarker(pid: number): boolean {
    if (this.#marker === null || process.platform !== "linux") return false;
    const environment = readProcessFile(pid, "environ");
    return environment !== null && Buffer.concat([NUL, environment]).includes(this.#marker);
  }
}

const NUL = Buffer.alloc(1);

function isAlive(child: ChildProcess): boolean {
  return child.pid !== undefined && child.exitCode === null && child.signalCode === null;
}

/** Returns false if the process has exited, or belongs to another user. */
function send(pid: number, signal: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ESRCH" || code === "EPERM") return false;
    throw error;
  }
}

/** Lists all processes except zombies. */
function listProcesses(): ListedProcess[] {
  if (process.platform !== "linux" || readProcessFile(process.pid, "stat") === null) {
    return listWithPs();
  }
  return readdirSync("/proc").flatMap((name) => {
    const stat = /^\d+$/.test(name) ? readProcessFile(Number(name), "stat")?.toString() : undefined;
    if (stat === undefined) return [];
    // The fields follow the program's name, which may contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const listed = { pid: Number(name), parent: Number(fields[1]), startTime: fields[19] ?? "" };
    return fields[0] === "Z" ? [] : [listed];
  });
}

function listWithPs(): ListedProcess[] {
  const columns = ["pid=", "ppid=", "state=", "lstart="].flatMap((column) => ["-o", column]);
  const { stdout } = spawnSync("/bin/ps", ["-A", ...columns], { maxBuffer: Infinity });
  // If ps cannot run, only the child itself is signaled.
  return [...String(stdout ?? "").matchAll(/^ *(\d+) +(\d+) +[^Z\s]\S* +(.*)$/gm)].map((row) => ({
    pid: Number(row[1]),
    parent: Number(row[2]),
    startTime: row[3]!,
  }));
}

/** Returns null if the process has exited, or belongs to another user. */
function readProcessFile(pid: number, name: string): Buffer | null {
  try {
    return readFileSync(`/proc/${pid}/${name}`);
  } catch {
    return null;
  }
}

/** Blocks until `taskkill` has killed the processes. */
function killWindowsTree(child: ChildProcess): void {
  // Another process may already have the ID of one that has exited.
  if (!isAlive(child)) return;
  const taskkill = join(process.env["SystemRoot"] ?? "C:\\Windows", "System32", "taskkill.exe");
  spawnSync(taskkill, ["/pid", String(child.pid), "/t", "/f"], {
    stdio: "ignore",
    windowsHide: true,
  });
  child.kill();
}
