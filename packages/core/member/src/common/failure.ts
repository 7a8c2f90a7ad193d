/**
 * Records a member's fatal error. Only the first error is kept, and it is delivered once.
 * Components report to this object, and the member that owns them listens.
 */
export class Failure {
  #error: unknown = null;
  #hasOccurred = false;
  #listener: ((error: unknown) => void) | null = null;

  get hasOccurred(): boolean {
    return this.#hasOccurred;
  }

  /** Calls `listener` with the first error, synchronously if it has already occurred. */
  listen(listener: (error: unknown) => void): void {
    this.#listener = listener;
    if (this.#hasOccurred) listener(this.#error);
  }

  /** Reports a fatal error. Bound, so that it can be passed as a callback. */
  readonly report = (error: unknown): void => {
    if (this.#hasOccurred) return;
    this.#hasOccurred = true;
    this.#error = error;
    this.#listener?.(error);
  };

  /** Runs a timer callback and reports any exception as fatal. Bound, like `report`. */
  readonly guard = (action: () => void): void => {
    if (this.#hasOccurred) return;
    try {
      action();
    } catch (error) {
      this.report(error);
    }
  };
}
