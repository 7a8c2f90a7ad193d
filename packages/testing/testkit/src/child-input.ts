import type { ChildProcess } from "node:child_process";

/**
 * Writes all of a child's standard input. The child may exit without reading it, so a closed pipe
 * is not an error: the test checks the exit code and the output instead.
 */
export function endInput({ stdin }: ChildProcess, input: string): void {
  stdin!.on("error", (error: NodeJS.ErrnoException) => {
    if (!["EPIPE", "ECONNRESET", "ENOTCONN"].includes(error.code ?? "")) throw error;
  });
  stdin!.end(input);
}
