/** Exit codes, and the error class that carries an exit code to the top level. */

import { ValueError } from "@kvorum/base";

/** Exit codes: docs/spec/etcdctl.md 7.1. */
export const ExitCode = {
  Success: 0,
  Error: 1,
  BadConnection: 2,
  InvalidInput: 3,
  BadFeature: 4,
  Interrupted: 5,
  IO: 6,
  BadArguments: 128,
} as const;

/** Makes the process print `Error: <message>` to stderr and exit with `exitCode`. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: number;

  constructor(exitCode: number, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.exitCode = exitCode;
  }
}

export function badArguments(message: string): CommandError {
  return new CommandError(ExitCode.BadArguments, message);
}

export function badFeature(message: string): CommandError {
  return new CommandError(ExitCode.BadFeature, message);
}

export function invalidInput(message: string): CommandError {
  return new CommandError(ExitCode.InvalidInput, message);
}

/**
 * Wraps the error of a failed call in a CommandError with `exitCode`. Rethrows unexpected errors.
 */
export function callFailed(error: unknown, exitCode: number = ExitCode.Error): CommandError {
  if (error instanceof CommandError) return error;
  if (error instanceof Error && isExpected(error)) {
    return new CommandError(exitCode, error.message, error);
  }
  throw error;
}

/**
 * Whether `error` is an expected client error. Compares error names instead of classes, so that
 * commands that need no client do not load the client package.
 */
function isExpected(error: Error): boolean {
  return error.name === "ClientError" || error.name === "EndpointError";
}

/** Returns the result of `parse`. If that throws a ValueError, throws the result of `fail`. */
export function parseOrFail<Value>(parse: () => Value, fail: (reason: string) => Error): Value {
  try {
    return parse();
  } catch (error) {
    throw error instanceof ValueError ? fail(error.message) : error;
  }
}
