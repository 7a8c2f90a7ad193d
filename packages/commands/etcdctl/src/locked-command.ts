/** Runs the command of `etcdctl lock`, and stops it before another client can acquire the lock. */

import { setTimeout as sleep } from "node:timers/promises";
import { bytesToText } from "@kvorum/base";
import { type ChildResult, CommandError, ExitCode, type Terminal } from "@kvorum/command-kit";
import { ignoreSignals, startCommand } from "@kvorum/command-kit/child";
import type { HeldLock, LeaseSession } from "@kvorum/transport";
import { childEnvironment } from "./child.ts";

/** The command receives SIGTERM when this share of the TTL remains without a renewal. */
const GRACE_SHARE = 1 / 5;
const POLL_MS = 100;
const MAX_SLEEP_MS = 60_000;

type Lease = Pick<LeaseSession, "lost" | "remainingMs" | "ttlMs">;

/** @throws CommandError if the command was stopped, or the lock was lost before it started */
export async function runLocked(
  terminal: Pick<Terminal, "env" | "envNames">,
  lease: Lease,
  lock: Pick<HeldLock, "key" | "revision" | "deleted">,
  command: readonly [string, ...string[]],
): Promise<ChildResult> {
  const untilGraceMs = (): number => lease.remainingMs - lease.ttlMs * GRACE_SHARE;
  // After an outage, the lock can be granted before the next renewal succeeds.
  while (untilGraceMs() <= 0) {
    if (lease.remainingMs === 0) throw new CommandError(ExitCode.Error, "session expired");
    await sleep(POLL_MS);
  }
  const added = { ETCD_LOCK_KEY: bytesToText(lock.key), ETCD_LOCK_REV: String(lock.revision) };
  const restoreSignals = ignoreSignals();
  const { exited, tree } = startCommand(command, {
    env: childEnvironment(terminal, added),
    stdin: "ignore",
    marker: `ETCD_LOCK_KEY=${added.ETCD_LOCK_KEY}`,
  });
  const finished = new AbortController();
  const kill = (): void => tree?.kill();
  // This process may still exit on an unexpected error.
  process.on("exit", kill);
  const stop = { reason: null as string | null, isKilled: false };
  const onLost = (reason: string): void => {
    if (finished.signal.aborted) return;
    stop.reason ??= reason;
    stop.isKilled = true;
    kill();
  };
  void lease.lost.then(() => onLost("the lock was lost (session expired)"));
  void lock.deleted(finished.signal).then(() => onLost("the lock was lost (its key was deleted)"));
  let timer: NodeJS.Timeout | undefined;
  const checkLease = (): void => {
    if (untilGraceMs() > 0) timer = setTimeout(checkLease, Math.min(untilGraceMs(), MAX_SLEEP_MS));
    else {
      stop.reason ??=
        "the lock's lease could not be renewed; a larger --ttl outlasts longer outages";
      tree?.terminate();
    }
  };
  try {
    checkLease();
    const result = await exited;
    if (stop.reason === null) return result;
    // Descendants may still be handling SIGTERM, so the lock cannot be released yet.
    while (!stop.isKilled && tree?.isRunning === true) await sleep(POLL_MS);
    throw new CommandError(ExitCode.Error, `stopped the command because ${stop.reason}`);
  } finally {
    finished.abort();
    clearTimeout(timer);
    process.off("exit", kill);
    restoreSignals();
  }
}
