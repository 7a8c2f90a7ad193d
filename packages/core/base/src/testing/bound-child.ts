/** Ensures that child processes do not outlive the test that spawned them. */

import { existsSync } from "node:fs";

const SETPRIV = "/usr/bin/setpriv";

/**
 * Wraps `argv` so that the kernel kills the child when this process exits for any reason. An exit
 * handler is not enough, because the test runner kills a hung test file with a signal. Returns the
 * command unchanged if `setpriv` is not available.
 */
export function boundToThisProcess(argv: readonly string[]): readonly [string, ...string[]] {
  const [program, ...args] = argv;
  return existsSync(SETPRIV)
    ? [SETPRIV, "--pdeathsig", "KILL", "--", program!, ...args]
    : [program!, ...args];
}
