/**
 * Detects whether a client reads its response. Linux accepts more output only after a third of the
 * send buffer has drained, which can take a slow reader a minute. TCP acknowledgments show progress
 * much sooner. Counting them needs Linux and koffi.
 */

import { SystemCallError, sendQueueReader } from "../../process/c-library.ts";
import type { HttpExchange } from "../exchange.ts";

export type MeasuredOutput = Pick<
  HttpExchange,
  "bufferedBytes" | "outputDescriptor" | "takenBytes"
>;

let unacknowledgedBytes: ((descriptor: number) => number) | undefined;

/** Returns a number that changes when the client reads, or null if no output is pending. */
export function outputProgress(output: MeasuredOutput): number | null {
  if (output.bufferedBytes === 0) return null;
  const { outputDescriptor = -1, takenBytes } = output;
  if (outputDescriptor < 0) return takenBytes;
  unacknowledgedBytes ??= loadReader();
  return takenBytes - unacknowledgedBytes(outputDescriptor);
}

function loadReader(): (descriptor: number) => number {
  try {
    return sendQueueReader();
  } catch (error) {
    if (error instanceof SystemCallError) return () => 0;
    throw error;
  }
}
