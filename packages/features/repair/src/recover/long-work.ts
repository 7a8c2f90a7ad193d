/** Shows the progress of offline work, and lets a signal interrupt it. */

import { runInSlices } from "@kvorum/base";
import { referencedTimers, systemClock } from "@kvorum/base/system";
import type { Session } from "@kvorum/feature-kit/command";
import { type Examination, examine, type StoppedFiles } from "@kvorum/offline";

const LINE_INTERVAL_MS = 5000;

/**
 * Returns a function that reports a completed fraction, and throws after an interrupt. Without a
 * terminal, as in a pod's log, it prints a line every few seconds.
 */
export function reporter(session: Session, action: string): (fraction: number) => void {
  let printedMs = performance.now();
  session.progress.begin(action, 1);
  return (fraction) => {
    session.signal.throwIfAborted();
    session.progress.at(fraction);
    if (session.terminal.isInteractive || performance.now() - printedMs < LINE_INTERVAL_MS) return;
    printedMs = performance.now();
    session.note(`${action}: ${Math.floor(100 * Math.min(1, fraction))}%`);
  };
}

/** Examines a stopped member, and shows the progress. */
export function examineWithProgress(session: Session, files: StoppedFiles): Promise<Examination> {
  return examine(files, (action, work) => runWork(session, action, work));
}

/** Runs `work`, which yields its completed fraction. */
export function runWork<Result>(
  session: Session,
  action: string,
  work: Generator<number, Result>,
): Promise<Result> {
  const { signal } = session;
  const onProgress = reporter(session, action);
  return runInSlices(work, { timers: referencedTimers, clock: systemClock, signal, onProgress });
}
