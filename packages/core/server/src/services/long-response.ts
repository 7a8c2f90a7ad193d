/**
 * Sends a potentially large response in chunks, respecting backpressure and yielding to other work
 * between chunks.
 */

import type { UnaryCall } from "@kvorum/http2";
import type { RunSliced } from "./maintenance.ts";
import { runRepeatable } from "./repeatable-job.ts";

/** The chunk size. The gateway converts each chunk to JSON without yielding. */
const CHUNK_BYTES = 32 * 1024;

/** Sends the response in chunks. The caller must not modify `body` afterwards. */
export function respondInChunks(
  call: UnaryCall,
  { head, body }: { readonly head: Uint8Array; readonly body: Uint8Array },
  { runSliced, failed }: { runSliced: RunSliced; failed: (error: unknown) => void },
): void {
  if (body.length <= CHUNK_BYTES) {
    call.respondJoined(head, body);
    return;
  }
  let sentBytes = 0;
  function* send(): Generator<void, void> {
    while (sentBytes < body.length && call.isOpen) {
      const chunk = body.subarray(sentBytes, sentBytes + CHUNK_BYTES);
      sentBytes += chunk.length;
      if (!call.respondPart(chunk)) return;
      yield;
    }
  }
  let stop = (): void => {};
  const pump = (): void => {
    stop = runRepeatable(runSliced, send, () => {}, failed);
  };
  call.onCancel(() => stop());
  call.onDrain(pump);
  call.respondInParts(head.length + body.length);
  if (call.respondPart(head)) pump();
}
