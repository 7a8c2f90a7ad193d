/** Startup failures that occur before any client is served. */

/** The exit code of a Go program that panics. */
export const PANIC_EXIT_CODE = 2;

/** Thrown if the server refuses to start. The reason has already been logged. */
export class StartRefused extends Error {
  override readonly name = "StartRefused";
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}
