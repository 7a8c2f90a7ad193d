import type { Terminal } from "@kvorum/command-kit";

/** The writer of a pipe may keep it open until it has the result, so the wait for EOF is limited. */
const EOF_TIMEOUT_MS = 250;

/**
 * Whether stdin has another line that is not blank, which the command would otherwise drop.
 * @param allowed - a line that does not count
 */
export async function hasRemainingLine(terminal: Terminal, allowed = ""): Promise<boolean> {
  for await (const line of terminal.inputLines(EOF_TIMEOUT_MS)) {
    if (line.trim() !== "" && line.replace(/\r$/, "") !== allowed) return true;
  }
  return false;
}
