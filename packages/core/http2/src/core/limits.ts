/**
 * Limits for a connection and its server, each with its rationale and the effect of reaching it.
 * Sizes are in bytes and times in milliseconds. Limits marked "(flag)" can be set with server
 * flags; the others are overridden only in tests. `completeLimits` asserts the constraints between
 * limits.
 */

import { assert } from "@kvorum/base";

/** How much of a request is retained for slow-call reporting while the call is open. */
export const MAX_NOTED_REQUEST_BYTES = 1024;

export interface Http2Limits {
  /**
   * Time allowed from accept to the complete client preface. On timeout the connection is closed.
   */
  readonly prefaceTimeoutMs: number;
  /**
   * Time allowed from the preface to the peer's first SETTINGS. On timeout, GOAWAY with
   * SETTINGS_TIMEOUT is sent.
   */
  readonly settingsTimeoutMs: number;
  /**
   * Maximum number of open connections. The server sets it to the file descriptor limit minus 150.
   * Further connections are closed immediately.
   */
  readonly maxConnections: number;

  /**
   * Stream limit advertised to the peer (flag). Further streams are rejected with REFUSED_STREAM.
   */
  readonly maxConcurrentStreams: number;
  /**
   * Maximum number of running unary and server-streaming handlers per connection. Further requests
   * are queued. Requests are also queued while responses use half of the connection's memory.
   */
  readonly maxRunningHandlers: number;
  /**
   * A handler that is still running when its request reaches this age is assumed to be blocked, for
   * example on a lock. The handler then no longer counts toward `maxRunningHandlers`.
   */
  readonly runningHandlerMs: number;
  /**
   * How long a canceled call still counts as running if its handler neither responds nor listens
   * for cancellation.
   */
  readonly canceledHandlerHoldMs: number;
  /**
   * Maximum payload size of a received frame. Larger frames cause FRAME_SIZE_ERROR. The limit is
   * advertised in SETTINGS unless it equals the protocol default of 16,384.
   */
  readonly maxFrameBytes: number;
  /**
   * Maximum size and field count of a decoded header list. The size includes 32 bytes per field. A
   * list that exceeds either limit gets a 431 response. A list that exceeds twice either limit
   * closes the connection with ENHANCE_YOUR_CALM.
   */
  readonly maxHeaderListBytes: number;
  readonly maxHeaderFields: number;
  /**
   * Maximum CONTINUATION frames per header block, and maximum time from its HEADERS to its last
   * frame. Exceeding either causes GOAWAY.
   */
  readonly maxContinuationFrames: number;
  readonly headerBlockTimeoutMs: number;
  /** Size of the decoder's HPACK dynamic table, at most 4,096. The encoder has none. */
  readonly headerTableBytes: number;

  /**
   * Token bucket size and refill rate for open streams that the client resets. The bucket holds all
   * calls that can be open concurrently. Streaming calls that already got a response do not count,
   * because clients normally close them with a reset.
   */
  readonly resetBurst: number;
  readonly resetsPerSecond: number;
  /**
   * Token bucket size and refill rate for empty frames, unknown frame types, useless updates and
   * rejected streams.
   */
  readonly glitchBurst: number;
  readonly glitchesPerSecond: number;
  /** Token bucket size and refill rate for SETTINGS frames, and the maximum entries per frame. */
  readonly settingsBurst: number;
  readonly settingsPerSecond: number;
  readonly maxSettingsEntries: number;
  /**
   * Minimum interval between client keepalive pings (flag). Unlike in etcd, it also applies if
   * no streams are open. A ping that arrives too early counts as a
   * strike, and more than `maxPingStrikes` strikes close the connection with `too_many_pings`. As
   * in grpc-go, the first ping after the server has sent anything on a stream is never a strike.
   */
  readonly pingMinIntervalMs: number;
  readonly maxPingStrikes: number;
  /**
   * Token bucket size for pings on a connection without traffic. It bounds their rate even if the
   * minimum ping interval is very short. The bucket refills at ten tokens per second.
   */
  readonly pingBurst: number;
  /**
   * Number of PRIORITY frames allowed for each stream opened, plus the same allowance for one extra
   * stream. Further frames cause ENHANCE_YOUR_CALM.
   */
  readonly priorityFramesPerStream: number;
  /**
   * Number of WINDOW_UPDATE frames allowed for each stream opened and for each DATA frame sent. The
   * peer also gets the allowance of one extra stream.
   */
  readonly windowUpdatesPerStream: number;
  readonly windowUpdatesPerDataFrame: number;
  /**
   * Maximum consecutive DATA frames with no payload and no END_STREAM. More cause
   * ENHANCE_YOUR_CALM.
   */
  readonly maxEmptyDataFrames: number;

  /**
   * Thresholds for the number of unsent replies to control frames. Reading pauses at the first
   * threshold, and the connection closes at the second.
   */
  readonly controlRepliesPause: number;
  readonly controlRepliesClose: number;
  /**
   * Backpressure threshold for unsent output. When it is reached, `send` returns false and reading
   * pauses.
   */
  readonly maxQueuedOutputBytes: number;
  /** The connection is closed if pending output makes no progress for this long. */
  readonly outputStallTimeoutMs: number;

  /**
   * Initial receive windows of a stream and of the connection. If a message exceeds the window,
   * the window is extended to cover the whole message once its length is known and memory is
   * available (see receive-window.ts). A small window therefore costs each large message one round
   * trip, but lets many large messages share a connection.
   */
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  /** The sizes to which the windows of a distant peer may grow (see window-growth.ts). */
  readonly maxStreamWindowBytes: number;
  readonly maxConnectionWindowBytes: number;
  /**
   * Maximum size of a received message (flag), checked against its length prefix and after
   * decompression. Larger messages fail with ResourceExhausted.
   */
  readonly maxReceiveMessageBytes: number;
  /** Maximum size of a sent message. A larger one fails the call with Internal. */
  readonly maxSendMessageBytes: number;
  /**
   * Maximum bytes of a plain HTTP request body not yet consumed by the handler. More yield a 413
   * response.
   */
  readonly maxHttpBodyBytes: number;
  /** A request fails if its message is incomplete and no more data arrives for this long. */
  readonly requestStallTimeoutMs: number;
  /**
   * The memory that a connection works with. Large messages are admitted up to a quarter of it. If
   * received data exceeds half of it, new streams get a minimal window, and if responses do, new
   * requests wait. A correct peer therefore never sends twice this amount plus 1 KiB per stream. At
   * that point the newest incomplete requests fail with ResourceExhausted and new streams are
   * rejected. Defaults to 8 MiB or four maximum-size messages, whichever is larger. A connection
   * may also use the memory that it has reserved for larger windows or for admitted messages.
   */
  readonly maxConnectionMemoryBytes: number;
  /**
   * Memory limit across all connections. If it is exceeded, new streams are rejected, and then the
   * connection that uses the most memory is closed.
   */
  readonly maxTotalMemoryBytes: number;

  /**
   * Stream ID at which the connection is drained with GOAWAY, so that the client opens a new
   * connection.
   */
  readonly maxStreamId: number;
  /**
   * Idle time before we send a ping (flag), and time to wait for a response before closing (flag).
   */
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** Frames and bytes processed for one connection before yielding to the others. */
  readonly framesPerTurn: number;
  readonly bytesPerTurn: number;
  /** Time from the GOAWAY for a connection error until the socket is closed. */
  readonly closeTimeoutMs: number;

  /**
   * Client only: maximum calls queued behind the peer's concurrent stream limit. Further calls fail
   * with Unavailable.
   */
  readonly maxWaitingCalls: number;
}

const MIB = 1024 * 1024;

export const DEFAULT_LIMITS: Http2Limits = {
  prefaceTimeoutMs: 10_000,
  settingsTimeoutMs: 10_000,
  maxConnections: 1_000_000,

  maxConcurrentStreams: 10_000,
  maxRunningHandlers: 1_000,
  runningHandlerMs: 2_000,
  canceledHandlerHoldMs: 30_000,
  maxFrameBytes: 16_384,
  maxHeaderListBytes: 65_536,
  maxHeaderFields: 128,
  maxContinuationFrames: 4,
  headerBlockTimeoutMs: 5_000,
  headerTableBytes: 4_096,

  resetBurst: 10_000,
  resetsPerSecond: 200,
  glitchBurst: 1_000,
  glitchesPerSecond: 33,
  settingsBurst: 20,
  settingsPerSecond: 1,
  maxSettingsEntries: 32,
  pingMinIntervalMs: 5_000,
  maxPingStrikes: 2,
  pingBurst: 20,
  priorityFramesPerStream: 100,
  windowUpdatesPerStream: 100,
  windowUpdatesPerDataFrame: 10,
  maxEmptyDataFrames: 8,

  controlRepliesPause: 100,
  controlRepliesClose: 1_000,
  maxQueuedOutputBytes: 512 * 1024,
  outputStallTimeoutMs: 60_000,

  streamWindowBytes: 65_535,
  connectionWindowBytes: 4 * MIB,
  maxStreamWindowBytes: 2 * MIB,
  maxConnectionWindowBytes: 16 * MIB,
  maxReceiveMessageBytes: 2 * MIB,
  maxSendMessageBytes: 0x7fff_ffff,
  maxHttpBodyBytes: 2 * MIB,
  requestStallTimeoutMs: 30_000,
  maxConnectionMemoryBytes: 8 * MIB,
  maxTotalMemoryBytes: 512 * MIB,

  maxStreamId: Math.floor(0x7fff_ffff * 0.75),
  keepaliveIntervalMs: 7_200_000,
  keepaliveTimeoutMs: 20_000,
  framesPerTurn: 64,
  bytesPerTurn: 256 * 1024,
  closeTimeoutMs: 1_000,

  maxWaitingCalls: 10_000,
};

/** Applies `changes` to the defaults and asserts the constraints that the code relies on. */
export function completeLimits(changes: Partial<Http2Limits>): Http2Limits {
  const { maxReceiveMessageBytes, maxTotalMemoryBytes } = { ...DEFAULT_LIMITS, ...changes };
  const limits = {
    ...DEFAULT_LIMITS,
    maxConnectionMemoryBytes: Math.max(
      DEFAULT_LIMITS.maxConnectionMemoryBytes,
      Math.min(4 * maxReceiveMessageBytes, maxTotalMemoryBytes),
    ),
    ...changes,
  };
  for (const [name, value] of Object.entries(limits)) {
    assert(
      typeof value === "boolean" || (value >= 0 && !Number.isNaN(value)),
      `http2 limit ${name} = ${value} is invalid`,
    );
  }
  assert(
    limits.maxFrameBytes >= 16_384 && limits.maxFrameBytes < 2 ** 24,
    `http2 limit maxFrameBytes = ${limits.maxFrameBytes} is outside 2^14 .. 2^24-1`,
  );
  assert(
    limits.headerTableBytes <= 4_096,
    `http2 limit headerTableBytes = ${limits.headerTableBytes} is over 4096`,
  );
  assert(
    limits.streamWindowBytes >= 65_535 && limits.streamWindowBytes <= limits.connectionWindowBytes,
    "http2 limit streamWindowBytes must be in 65535 .. connectionWindowBytes",
  );
  assert(
    limits.connectionWindowBytes <= limits.maxConnectionMemoryBytes &&
      limits.maxConnectionMemoryBytes <= limits.maxTotalMemoryBytes,
    "http2 limits: connection window <= connection memory <= total memory",
  );
  assert(
    limits.controlRepliesPause <= limits.controlRepliesClose,
    "http2 limits: controlRepliesPause <= controlRepliesClose",
  );
  return limits;
}
