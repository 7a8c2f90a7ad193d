/**
 * A single-line progress indicator that is redrawn in place on a terminal. Writes nothing if stderr
 * is a file or a pipe, or if the output is machine-readable: under `docker run -t`, stdout and
 * stderr are one stream.
 */

import type { Terminal } from "./terminal.ts";

const INTERVAL_NS = 100_000_000n;
const ERASE_LINE = "\r\u001b[K";

export class Progress {
  readonly #terminal: Terminal;
  readonly #isEnabled: boolean;
  #action = "";
  #total = 0;
  #shownNs: bigint;
  #isShown = false;

  /** @param format - the value of `--write-out`. */
  constructor(terminal: Terminal, format: string) {
    this.#isEnabled = terminal.isInteractive === true && ["simple", "table"].includes(format);
    this.#terminal = terminal;
    this.#shownNs = terminal.monotonicNs();
  }

  /** @param total - the value passed to at() that means 100%, in any unit. */
  begin(action: string, total: number): void {
    this.#action = action;
    this.#total = total;
  }

  at(done: number): void {
    const share = this.#total <= 0 ? 0 : Math.min(1, done / this.#total);
    this.show(`${this.#action}: ${Math.floor(share * 100)}%`);
  }

  /**
   * Shows a short status line. Use it instead of a percentage if the total amount of work is
   * unknown.
   */
  show(line: string): void {
    if (!this.#isEnabled) return;
    const nowNs = this.#terminal.monotonicNs();
    if (nowNs - this.#shownNs < INTERVAL_NS) return;
    this.#shownNs = nowNs;
    this.#isShown = true;
    this.#terminal.writeError(`${ERASE_LINE}${line}`);
  }

  /** Erases the progress line, so that other output can follow. */
  end(): void {
    if (this.#isShown) this.#terminal.writeError(ERASE_LINE);
    this.#isShown = false;
  }
}
