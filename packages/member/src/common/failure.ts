/**
 * The end of a member by an error: the first one counts, and everybody hears of it once. Parts
 * report to it; the member, which holds the parts, listens.
 */
export class Failure {
  #error: unknown = null;
  #hasHappened = false;
  #listener: ((error: unknown) => void) | null = null;

  get hasHappened(): boolean {
    return this.#hasHappened;
  }

  /** Calls back with the first error, at once if there is one already. */
  listen(listener: (error: unknown) => void): void {
    this.#listener = listener;
    if (this.#hasHappened) listener(this.#error);
  }

  /** The member cannot go on. Bound: parts take it as a callback. */
  readonly report = (error: unknown): void => {
    if (this.#hasHappened) return;
    this.#hasHappened = true;
    this.#error = error;
    this.#listener?.(error);
  };

  /** Runs work that comes from a timer; what it throws ends the member. Bound, as `report`. */
  readonly guard = (action: () => void): void => {
    if (this.#hasHappened) return;
    try {
      action();
    } catch (error) {
      this.report(error);
    }
  };
}
