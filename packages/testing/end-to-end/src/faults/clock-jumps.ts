/** Makes a member's wall clock jump, without changing the host's clock. */

import type { ServerCommand } from "@kvorum/testkit";

const PRELOAD = `
  const now = Date.now;
  let shiftMs = 0;
  Date.now = () => now() + shiftMs;
  process.on("SIGUSR2", () => (shiftMs = shiftMs > 0 ? -36_000_000 : 36_000_000));`;

/** Returns a command whose process responds to `jumpClock()`. */
export function withJumpingClock(command: ServerCommand): ServerCommand {
  const preload = `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(PRELOAD)}`;
  return { ...command, argv: ["/usr/bin/env", preload, ...command.argv] };
}

/** Sets the clock ten hours ahead of the true time or, on every second call, ten hours behind it. */
export function jumpClock(pid: number): void {
  process.kill(pid, "SIGUSR2");
}
