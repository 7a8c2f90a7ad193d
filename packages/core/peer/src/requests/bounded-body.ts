/** Reads a whole request or response body, up to a size limit. */

import type { Readable } from "node:stream";

export interface BodyReceiver {
  /** Called when the whole body has arrived. */
  complete(body: Uint8Array): void;
  /** Called if the body exceeds the limit; the rest is not read. */
  tooLong(): void;
  /** Called if the stream fails or closes early. */
  broken(error: Error): void;
}

/** Calls exactly one of the receiver's methods, once. */
export function readBoundedBody(stream: Readable, maxBytes: number, receiver: BodyReceiver): void {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  let isDone = false;
  stream.on("data", (chunk: Buffer) => {
    if (isDone) return;
    sizeBytes += chunk.length;
    if (sizeBytes > maxBytes) {
      isDone = true;
      chunks.length = 0;
      stream.pause();
      receiver.tooLong();
      return;
    }
    chunks.push(chunk);
  });
  stream.on("end", () => {
    if (isDone) return;
    isDone = true;
    receiver.complete(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks));
  });
  const broken = (error: Error): void => {
    if (isDone) return;
    isDone = true;
    receiver.broken(error);
  };
  stream.on("error", broken);
  stream.on("close", () => broken(new Error("the body was truncated")));
}
