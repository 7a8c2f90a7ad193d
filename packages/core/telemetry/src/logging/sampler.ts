/**
 * Log sampling, which stops a loop from flooding the log. Of the lines with the same level and
 * message, the first 100 in each second are written, then every 100th. docs/spec/etcd-command.md
 * 7.1.
 */

/**
 * Number of lines with the same level and message that are written each second before sampling
 * starts.
 */
const FIRST_LINES = 100;
/** After FIRST_LINES, one in this many lines is written. */
const THEREAFTER = 100;
const TICK_MS = 1000;
/**
 * Maximum number of distinct (level, message) pairs to track. If more pairs occur within one
 * second, the counts are reset.
 */
const MAX_KINDS = 4096;

export class LogSampler {
  readonly #counts = new Map<string, number>();
  #tick = Number.NEGATIVE_INFINITY;

  /** True when the line is to be written. */
  admits(level: number, message: string, wallMs: number): boolean {
    const tick = Math.floor(wallMs / TICK_MS);
    if (tick !== this.#tick) {
      this.#tick = tick;
      this.#counts.clear();
    }
    const kind = `${level}${message}`;
    const count = (this.#counts.get(kind) ?? 0) + 1;
    if (count === 1 && this.#counts.size >= MAX_KINDS) this.#counts.clear();
    this.#counts.set(kind, count);
    return count <= FIRST_LINES || (count - FIRST_LINES) % THEREAFTER === 0;
  }
}
