import type { Terminal } from "@kvorum/command-kit";

/**
 * Returns the unread lines of stdin that are not blank, so that a command can reject them.
 * @param waits - whether to read up to EOF, instead of only the lines that have already arrived
 */
export function remainingLines(terminal: Terminal, waits: boolean): string[] {
  const lines: string[] = [];
  for (let line = terminal.readLine(waits); line !== null; line = terminal.readLine(waits)) {
    if (line.trim() !== "") lines.push(line);
  }
  return lines;
}
