/**
 * Expected command failures, as opposed to bugs. For these errors, etcdutl prints the message and
 * exits with code 1.
 */

import { AssertionError, CorruptionError } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import { StorageError } from "@kvorum/storage";
import { UrlError } from "@kvorum/store";
import { HandBackError } from "./hand-back/hand-back-error.ts";
import { RestoreError } from "./restore/restore-error.ts";

/** Wraps an expected error in a CommandError. Returns any other error unchanged. */
export function wrapExpectedError(error: unknown): unknown {
  const isExpected =
    error instanceof HandBackError ||
    error instanceof RestoreError ||
    error instanceof StorageError ||
    error instanceof CorruptionError ||
    error instanceof UrlError ||
    // Thrown by code that validates its input with assertions.
    error instanceof AssertionError ||
    // System errors, such as a file that this user cannot read.
    (error instanceof Error && "syscall" in error);
  return isExpected ? new CommandError(ExitCode.Error, error.message, error) : error;
}
