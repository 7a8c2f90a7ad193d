/**
 * Limits of the JSON gateway. Sizes are in bytes and times in milliseconds. docs/spec/http.md 11.
 */

import { assert } from "@kvorum/base";

export interface GatewayLimits {
  /**
   * Maximum protobuf size of a request: --max-request-bytes plus 512 KiB. Larger requests fail with
   * ResourceExhausted and grpc-go's error message.
   */
  readonly maxReceiveMessageBytes: number;
  /**
   * Maximum JSON size of a request, including whitespace and unknown fields. Larger requests fail
   * with ResourceExhausted. The limit is high enough for any message that `maxReceiveMessageBytes`
   * allows. In the worst case, a message expands eightfold as base64 with every character written
   * as a \u escape.
   */
  readonly maxJsonValueBytes: number;
  /**
   * Maximum memory held for incomplete requests across all calls. If it is exceeded, the calls of
   * the client that uses the most memory fail with ResourceExhausted.
   */
  readonly maxIncompleteBytes: number;
  /**
   * Maximum unsent output per stream. If it is exceeded, `send` returns false and the handler waits
   * for the output to drain.
   */
  readonly maxQueuedOutputBytes: number;
  /**
   * A watch message or unary response whose JSON has at most this size is sent as one HTTP chunk.
   * The default fits a catch-up response that ends with a value of the default maximum size and its
   * previous value.
   */
  readonly maxChunkBytes: number;
  /** Maximum memory for such chunks across all unary calls. Further responses are split. */
  readonly maxJoinedBytes: number;
  /** A client that reads nothing for this long while output is pending is disconnected. */
  readonly outputStallTimeoutMs: number;
  /** A client is disconnected if its incomplete request body makes no progress for this long. */
  readonly bodyStallTimeoutMs: number;
}

const MIB = 1024 * 1024;

/** Worst-case JSON expansion of a byte: 4/3 for base64, times six if each character is escaped. */
const JSON_EXPANSION = 8;

export function gatewayLimits(changes: Partial<GatewayLimits>): GatewayLimits {
  const maxReceiveMessageBytes = changes.maxReceiveMessageBytes ?? 2 * MIB;
  const maxJsonValueBytes = JSON_EXPANSION * maxReceiveMessageBytes + MIB;
  const limits: GatewayLimits = {
    maxReceiveMessageBytes,
    maxJsonValueBytes,
    maxIncompleteBytes: Math.max(256 * MIB, 2 * maxJsonValueBytes),
    maxQueuedOutputBytes: 512 * 1024,
    maxChunkBytes: 8 * MIB,
    maxJoinedBytes: 64 * MIB,
    outputStallTimeoutMs: 60_000,
    bodyStallTimeoutMs: 30_000,
    ...changes,
  };
  assert(
    limits.maxJsonValueBytes >= limits.maxReceiveMessageBytes,
    "gateway limit maxJsonValueBytes is below maxReceiveMessageBytes",
  );
  return limits;
}
