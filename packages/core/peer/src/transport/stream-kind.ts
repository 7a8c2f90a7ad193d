/** The two streams between each pair of members, and the interfaces of their frame codecs. */

import type { raftpb } from "@kvorum/proto";
import type { OutputBuffer } from "./output-buffer.ts";

/** The stream's name in the URL path. `streamLogName` returns the name used in Go's logs. */
export type StreamKind = "message" | "msgapp";

export const STREAM_KINDS: readonly StreamKind[] = ["message", "msgapp"];

export function streamLogName(kind: StreamKind): string {
  return kind === "message" ? "stream Message" : "stream MsgApp v2";
}

/** Encodes frames. The state is per connection, so each connection needs a new encoder. */
export interface FrameEncoder {
  write(message: raftpb.Message, output: OutputBuffer): void;
  writeHeartbeat(output: OutputBuffer): void;
}

/** Decodes frames. The state is per connection, so each connection needs a new decoder. */
export interface FrameDecoder {
  /**
   * The number of link heartbeat bytes received so far. These bytes belong to no message. The
   * caller resets the count after reading it.
   */
  heartbeatBytes: number;
  /** Whether the last chunk ended inside a frame. Only the append stream reports it. */
  readonly isInFrame?: boolean;
  /**
   * Appends the messages that this chunk completes to `messages`. The messages may retain views of
   * the chunk, so the chunk must not be overwritten.
   *
   * @throws FrameError or DecodeError on malformed frames. The stream is then unusable, but
   *   messages already appended remain valid.
   */
  decode(chunk: Uint8Array, messages: raftpb.Message[]): void;
}
