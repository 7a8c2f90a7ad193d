/** The interface of an `etcd` subcommand. */

/** The output streams of a subcommand. `process` satisfies this interface. */
export interface SubcommandStreams {
  readonly stdout: { write(text: string): unknown };
  readonly stderr: { write(text: string): unknown };
}

export interface Subcommand {
  /**
   * Runs until the subcommand finishes or is stopped, and resolves with the exit code. Prints its
   * own errors and never rejects.
   *
   * @param args - the arguments after the subcommand's name.
   */
  run(args: readonly string[], streams: SubcommandStreams): Promise<number>;
}
