/** What the setup commands print depends on the platform that they run on. */

import type { Session } from "@kvorum/feature-kit/command";
import { type InitSteps, posixSteps } from "./init-steps.ts";
import type { Step } from "./steps.ts";
import { windowsSteps } from "./windows-steps.ts";

const IS_WINDOWS = process.platform === "win32";

export const initSteps: InitSteps = IS_WINDOWS ? windowsSteps : posixSteps;

/** Call after writing private keys to `directory`. */
export function noteMissingPermissions(session: Session, directory: string): void {
  if (!IS_WINDOWS) return;
  session.note(
    `Warning: no file permissions were set on Windows. ${directory} contains private keys, and inherits the access rights of its parent.`,
  );
}

/** Call after printing steps that exist only for a POSIX shell. */
export function notePosixShell(session: Session, steps: readonly Step[]): void {
  if (IS_WINDOWS && steps.some(({ commands }) => commands.length > 0)) {
    session.note("These commands need a POSIX shell, such as Git Bash.");
  }
}
