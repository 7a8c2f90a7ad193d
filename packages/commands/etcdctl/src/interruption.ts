/** Support for commands that run until they finish or the user interrupts them. */

import type { CommandCall } from "@kvorum/command-kit";
import { type Session, withSession } from "./session.ts";

/**
 * Runs `body` with a session and converts a failed call into an etcdctl error.
 * @param body - receives a `stop` signal. An interrupt aborts that signal instead of terminating
 *   the process.
 */
export async function withInterruptibleSession(
  call: CommandCall,
  body: (session: Session, stop: AbortSignal) => Promise<number>,
): Promise<number> {
  return await withSession(call, async (session) => {
    const stop = new AbortController();
    const release = call.terminal.onInterrupt(() => stop.abort());
    try {
      return await body(session, stop.signal);
    } finally {
      release();
    }
  });
}

export function interrupted(stop: AbortSignal): Promise<"interrupted"> {
  return new Promise((resolve) => {
    if (stop.aborted) resolve("interrupted");
    else stop.addEventListener("abort", () => resolve("interrupted"), { once: true });
  });
}
