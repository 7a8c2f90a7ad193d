/**
 * Validates the peer's SETTINGS (RFC 9113 section 6.5.2) and applies them to the sending side.
 * Values are applied in order, as RFC 9113 section 6.5.3 requires.
 *
 * Header table and header list sizes are irrelevant to an encoder without a dynamic table. Unknown
 * settings are ignored.
 */

import { readUint32 } from "@kvorum/base";
import type { FrameWriter } from "./frame-writer.ts";
import {
  DEFAULT_MAX_FRAME_BYTES,
  ErrorCode,
  MAX_INT31,
  SETTINGS_ENABLE_PUSH,
  SETTINGS_INITIAL_WINDOW_SIZE,
  SETTINGS_MAX_CONCURRENT_STREAMS,
  SETTINGS_MAX_FRAME_SIZE,
} from "./protocol.ts";
import type { SendFlow } from "./send-flow.ts";
import type { Http2Stream } from "./stream.ts";

/** A connection error caused by an invalid setting. */
export interface SettingsFault {
  readonly code: ErrorCode;
  readonly reason: string;
}

/** Maximum size of DATA frames that we send, even if the peer accepts larger ones. */
const MAX_SENT_FRAME_BYTES = 65_536;
const MAX_FRAME_SIZE_SETTING = 0xff_ffff;

export class PeerSettings {
  /**
   * The peer's concurrent stream limit. As RFC 9113 specifies, it is unlimited until a SETTINGS
   * frame sets it.
   */
  maxConcurrentStreams: number = Number.POSITIVE_INFINITY;
  readonly #isServer: boolean;
  readonly #writer: FrameWriter;
  readonly #sending: SendFlow;
  readonly #streams: Iterable<Http2Stream>;

  /**
   * `isServer` is the local role. `streams` are the open streams, whose windows depend on the
   * settings.
   */
  constructor(options: {
    isServer: boolean;
    writer: FrameWriter;
    sending: SendFlow;
    streams: Iterable<Http2Stream>;
  }) {
    this.#isServer = options.isServer;
    this.#writer = options.writer;
    this.#sending = options.sending;
    this.#streams = options.streams;
  }

  /** Applies the six-byte entries in `buffer[start, end)`, stopping at the first error. */
  apply(buffer: Uint8Array, start: number, end: number): SettingsFault | null {
    for (let at = start; at < end; at += 6) {
      const id = (buffer[at]! << 8) | buffer[at + 1]!;
      const fault = this.#applyOne(id, readUint32(buffer, at + 2));
      if (fault !== null) return fault;
    }
    return null;
  }

  #applyOne(id: number, value: number): SettingsFault | null {
    switch (id) {
      case SETTINGS_ENABLE_PUSH:
        if (value > 1 || (value === 1 && !this.#isServer)) {
          return { code: ErrorCode.PROTOCOL_ERROR, reason: `SETTINGS_ENABLE_PUSH = ${value}` };
        }
        return null;
      case SETTINGS_MAX_CONCURRENT_STREAMS:
        this.maxConcurrentStreams = value;
        return null;
      case SETTINGS_INITIAL_WINDOW_SIZE:
        if (value > MAX_INT31) {
          const reason = `SETTINGS_INITIAL_WINDOW_SIZE = ${value}`;
          return { code: ErrorCode.FLOW_CONTROL_ERROR, reason };
        }
        if (!this.#sending.setInitialWindow(value, this.#streams)) {
          const reason = "SETTINGS push a window over 2^31-1";
          return { code: ErrorCode.FLOW_CONTROL_ERROR, reason };
        }
        return null;
      case SETTINGS_MAX_FRAME_SIZE:
        if (value < DEFAULT_MAX_FRAME_BYTES || value > MAX_FRAME_SIZE_SETTING) {
          return { code: ErrorCode.PROTOCOL_ERROR, reason: `SETTINGS_MAX_FRAME_SIZE = ${value}` };
        }
        this.#writer.peerMaxFrameBytes = Math.min(value, MAX_SENT_FRAME_BYTES);
        return null;
      default:
        return null;
    }
  }
}
