/**
 * The interface between a command and its process. Tests supply a scripted implementation; the real
 * one is in process-terminal.ts.
 */

export interface ChildResult {
  /** The exit code, or null if the child was killed by a signal. */
  readonly code: number | null;
  /** The terminating signal, such as `SIGKILL`; null if the child exited normally. */
  readonly signal: string | null;
  /** The reason why the child could not be started; null if it started. */
  readonly startError: string | null;
  /** Whether the child could not be started because its program does not exist. */
  readonly isMissing?: boolean;
}

export interface Terminal {
  readonly env: { readonly [name: string]: string | undefined };
  /** The names of the environment variables, in their original order. */
  readonly envNames: readonly string[];
  /** Writes to stdout synchronously. The caller may reuse the bytes afterwards. */
  writeOut(data: string | Uint8Array): void;
  writeError(text: string): void;
  /** Whether stderr is a terminal on which a line can be overwritten. */
  readonly isInteractive?: boolean;
  /** Whether stdout is a terminal whose screen can be cleared. */
  readonly isOutputInteractive?: boolean;
  /** Reads the rest of stdin, up to EOF or until it has more than `maxBytes`. */
  readInput(maxBytes?: number): Uint8Array;
  /** Reads one line from stdin and strips the trailing newline, if any. Returns null at EOF. */
  readLine(): string | null;
  /**
   * Iterates over the remaining lines of stdin without blocking the event loop.
   * @param timeoutMs - stops the iteration after this time, unless stdin is a file
   */
  inputLines(timeoutMs?: number): AsyncIterable<string>;
  /** Prompts for a line of stdin without echoing it. Resolves to null at EOF. */
  readSecret(prompt: string, promptsOnStderr?: boolean): Promise<string | null>;
  sleep(milliseconds: number): Promise<void>;
  /** Nanoseconds since an arbitrary start. */
  monotonicNs(): bigint;
  /** Milliseconds since the epoch. */
  wallMs(): number;
  /** Runs a child process to completion, with inherited stdout and stderr and an empty stdin. */
  runChild(
    command: readonly [string, ...string[]],
    env: { readonly [name: string]: string },
  ): Promise<ChildResult>;
  /**
   * Calls `callback` on SIGINT and SIGTERM instead of exiting. Returns a function that removes the
   * handlers.
   */
  onInterrupt(callback: (signal: "SIGINT" | "SIGTERM") => void): () => void;
  /** Like `onInterrupt`, for SIGHUP. */
  onHangup(callback: () => void): () => void;
  /** Like `onInterrupt`, for SIGQUIT. */
  onQuit(callback: () => void): () => void;
}
