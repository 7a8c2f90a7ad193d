/** Exit codes and errors of the v2 etcdctl. docs/spec/etcdctl-v2.md 3. */

export const ExitCode = {
  Success: 0,
  BadArguments: 1,
  BadConnection: 2,
  ServerError: 4,
  ClusterNotHealthy: 5,
} as const;

/**
 * A fatal error. Its message is written to stderr verbatim, and the process exits with `exitCode`.
 */
export class Failure extends Error {
  override readonly name = "Failure";
  readonly exitCode: number;

  constructor(exitCode: number, text: string) {
    super(text);
    this.exitCode = exitCode;
  }
}

/** Creates the error for a key command, prefixed with `Error: ` and an extra space. */
export function keyFailure(exitCode: number, text: string): Failure {
  return new Failure(exitCode, `Error:  ${text}\n`);
}

/** Creates the error for a command that does not operate on keys. The message has no prefix. */
export function plainFailure(text: string): Failure {
  return new Failure(ExitCode.BadArguments, `${text}\n`);
}
