/** A start that ends before anybody is served. */

/** As that of a Go program that panics. */
export const PANIC_EXIT_CODE = 2;

/** The start was refused; why has been logged. */
export class StartRefused extends Error {
  override readonly name = "StartRefused";
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}
