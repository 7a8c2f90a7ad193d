/**
 * Validates and applies incoming frames (RFC 9113 section 6). A violation is either a stream error
 * or a connection error, depending on the frame type and rule. Useless but harmless frames are
 * counted, and too many of them also close the connection.
 *
 * Priorities are validated and then ignored, and server push is rejected. The role and the streams
 * interpret requests and responses. See also header-block.ts (multi-frame header blocks),
 * hpack-decoder.ts (HPACK) and peer-settings.ts (SETTINGS values).
 */

import { readUint32 } from "@kvorum/base";
import { BDP_PING, type DelayedBdpAck } from "./bdp-ping.ts";
import { type FrameSink, readInt31 } from "./frame-reader.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { HeaderBlock } from "./header-block.ts";
import { HpackDecoder } from "./hpack-decoder.ts";
import { DRAIN_PING, isPing, KEEPALIVE_PING, type KeepAlive } from "./keep-alive.ts";
import type { Http2Limits } from "./limits.ts";
import type { Http2Counters, LimitName } from "./observer.ts";
import { PeerSettings } from "./peer-settings.ts";
import {
  ErrorCode,
  FLAG_ACK,
  FLAG_END_HEADERS,
  FLAG_END_STREAM,
  FLAG_PADDED,
  FLAG_PRIORITY,
  FRAME_CONTINUATION,
  FRAME_DATA,
  FRAME_GOAWAY,
  FRAME_HEADERS,
  FRAME_PING,
  FRAME_PRIORITY,
  FRAME_PUSH_PROMISE,
  FRAME_RST_STREAM,
  FRAME_SETTINGS,
  FRAME_WINDOW_UPDATE,
} from "./protocol.ts";
import type { ReceiveWindow } from "./receive-window.ts";
import type { ConnectionRole } from "./role.ts";
import type { SendFlow } from "./send-flow.ts";
import type { Http2Stream } from "./stream.ts";
import type { StreamTable } from "./stream-table.ts";
import { TokenBucket } from "./token-bucket.ts";

/** What `FrameRules` needs from the connection: the current time and error handling. */
export interface FrameHost {
  readonly isEnded: boolean;
  readonly nowMs: number;
  readonly nowTick: number;
  /** The frame budget for this event-loop iteration is used up. */
  onTurnEnded(): void;
  /** Counts the current frame as a fraction of a frame in that budget. */
  discountFrame(): void;
  /** Counts a reply to a control frame. */
  controlReply(): void;
  closeStream(stream: Http2Stream): void;
  streamError(stream: Http2Stream, code: ErrorCode, reason: string): void;
  glitch(): void;
  limit(name: LimitName, reason: string): void;
  fail(code: ErrorCode, reason: string): void;
}

export interface FrameRulesOptions {
  readonly host: FrameHost;
  readonly role: ConnectionRole;
  readonly limits: Http2Limits;
  readonly counters: Http2Counters;
  readonly streams: StreamTable;
  readonly credit: ReceiveWindow;
  readonly sending: SendFlow;
  readonly writer: FrameWriter;
  readonly keepAlive: KeepAlive;
  readonly bdpAck: DelayedBdpAck;
  readonly nowMs: number;
}

export class FrameRules implements FrameSink {
  /** Whether the peer's first SETTINGS frame has been received. */
  hasPeerSettings = false;
  readonly peerSettings: PeerSettings;
  /** The header block still waiting for its last frame, if any. */
  readonly headerBlock = new HeaderBlock();
  /** The streams whose RST_STREAM is in the reader's backlog, and entered it before they opened. */
  readonly resetsAhead = new Set<number>();

  readonly #host: FrameHost;
  readonly #role: ConnectionRole;
  readonly #limits: Http2Limits;
  readonly #counters: Http2Counters;
  readonly #streams: StreamTable;
  readonly #credit: ReceiveWindow;
  readonly #sending: SendFlow;
  readonly #writer: FrameWriter;
  readonly #keepAlive: KeepAlive;
  readonly #bdpAck: DelayedBdpAck;
  readonly #decoder: HpackDecoder;

  // Counters for abuse limits.
  readonly #settingsBucket: TokenBucket;
  #windowUpdates = 0;
  #priorityFrames = 0;
  #emptyDataFrames = 0;

  constructor(options: FrameRulesOptions) {
    const { limits, role, writer, sending, streams } = options;
    this.#host = options.host;
    this.#role = role;
    this.#limits = limits;
    this.#counters = options.counters;
    this.#streams = streams;
    this.#credit = options.credit;
    this.#sending = sending;
    this.#writer = writer;
    this.#keepAlive = options.keepAlive;
    this.#bdpAck = options.bdpAck;
    this.peerSettings = new PeerSettings({
      isServer: role.isServer,
      writer,
      sending,
      streams: streams.open,
    });
    this.#decoder = new HpackDecoder({
      maxTableBytes: limits.headerTableBytes,
      maxListBytes: limits.maxHeaderListBytes,
      maxFields: limits.maxHeaderFields,
    });
    this.#settingsBucket = new TokenBucket({
      burst: limits.settingsBurst,
      perSecond: limits.settingsPerSecond,
      nowMs: options.nowMs,
    });
  }

  get isEnded(): boolean {
    return this.#host.isEnded;
  }

  onResetAhead(id: number): void {
    // A client still needs the response that precedes a reset.
    if (!this.#role.isServer) return;
    if (this.#role.isIdle(id)) this.resetsAhead.add(id);
    else this.#streams.get(id)?.abandon();
  }

  onBadPreface(): void {
    this.#host.fail(ErrorCode.PROTOCOL_ERROR, "bad connection preface");
  }

  onFrameTooLarge(length: number): void {
    this.#host.fail(ErrorCode.FRAME_SIZE_ERROR, `frame of ${length} bytes`);
  }

  onTurnEnded(): void {
    this.#host.onTurnEnded();
  }

  onFrame(
    type: number,
    flags: number,
    streamId: number,
    buffer: Uint8Array,
    start: number,
    end: number,
  ): void {
    this.#counters.framesReceived++;
    if (this.headerBlock.isOpen) {
      if (type !== FRAME_CONTINUATION || streamId !== this.headerBlock.streamId) {
        this.#host.fail(ErrorCode.PROTOCOL_ERROR, "another frame inside a header block");
        return;
      }
    } else if (!this.hasPeerSettings && (type !== FRAME_SETTINGS || (flags & FLAG_ACK) !== 0)) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, "first frame is not SETTINGS");
      return;
    }
    switch (type) {
      case FRAME_DATA:
        this.#dataFrame(flags, streamId, buffer, start, end);
        break;
      case FRAME_HEADERS:
        this.#headersFrame(flags, streamId, buffer, start, end);
        break;
      case FRAME_PRIORITY:
        this.#priorityFrame(streamId, buffer, start, end);
        break;
      case FRAME_RST_STREAM:
        this.#resetFrame(streamId, buffer, start, end);
        break;
      case FRAME_SETTINGS:
        this.#settingsFrame(flags, streamId, buffer, start, end);
        break;
      case FRAME_PUSH_PROMISE:
        this.#host.fail(ErrorCode.PROTOCOL_ERROR, "unexpected PUSH_PROMISE");
        break;
      case FRAME_PING:
        this.#pingFrame(flags, streamId, buffer, start, end);
        break;
      case FRAME_GOAWAY:
        this.#goawayFrame(streamId, buffer, start, end);
        break;
      case FRAME_WINDOW_UPDATE:
        this.#windowUpdateFrame(streamId, buffer, start, end);
        break;
      case FRAME_CONTINUATION:
        this.#continuationFrame(flags, streamId, buffer, start, end);
        break;
      default:
        this.#host.glitch();
    }
  }

  #dataFrame(flags: number, id: number, buffer: Uint8Array, start: number, end: number): void {
    if (id === 0) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, "DATA on stream 0");
      return;
    }
    const frameBytes = end - start;
    if ((flags & FLAG_PADDED) !== 0) {
      const padding = frameBytes === 0 ? 0 : buffer[start]!;
      if (frameBytes === 0 || padding >= frameBytes) {
        this.#host.fail(ErrorCode.PROTOCOL_ERROR, "DATA with more padding than payload");
        return;
      }
      start++;
      end -= padding;
    }
    if (!this.#credit.receiveOnConnection(frameBytes)) {
      this.#host.fail(ErrorCode.FLOW_CONTROL_ERROR, "DATA exceeds the connection window");
      return;
    }
    const endStream = (flags & FLAG_END_STREAM) !== 0;
    if (start === end && !endStream) {
      if (++this.#emptyDataFrames > this.#limits.maxEmptyDataFrames) {
        this.#host.limit("empty_data_frames", "DATA frames without payload");
        return;
      }
      this.#host.glitch();
      if (this.#host.isEnded) return;
    } else {
      this.#emptyDataFrames = 0;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      this.#strayData(id, endStream);
    } else if (stream.remoteClosed) {
      this.#host.streamError(stream, ErrorCode.STREAM_CLOSED, "DATA after END_STREAM");
    } else if (!this.#credit.receiveOnStream(stream, frameBytes)) {
      this.#host.streamError(
        stream,
        ErrorCode.FLOW_CONTROL_ERROR,
        "DATA exceeds the stream window",
      );
    } else {
      stream.receivedTick = this.#host.nowTick;
      if (endStream) stream.remoteClosed = true;
      if (!stream.isAbandoned) stream.onData(buffer, start, end, endStream);
    }
    // A discarded frame has used the connection window too.
    if (!this.#host.isEnded) this.#credit.settle(stream?.isGone === false ? stream : null);
  }

  /** Handles DATA for a stream that is not in the table. */
  #strayData(id: number, endStream: boolean): void {
    if (this.#streams.dropLingering(id, endStream)) return;
    if (this.#role.isIdle(id))
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, `DATA on idle stream ${id}`);
    else if (this.resetsAhead.has(id)) {
      this.#host.discountFrame();
      if (endStream) this.#role.onDroppedEnd?.();
    } else this.#host.fail(ErrorCode.STREAM_CLOSED, `DATA on closed stream ${id}`);
  }

  #headersFrame(flags: number, id: number, buffer: Uint8Array, start: number, end: number): void {
    if (id === 0) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, "HEADERS on stream 0");
      return;
    }
    let padding = 0;
    if ((flags & FLAG_PADDED) !== 0) {
      if (start === end) {
        this.#host.fail(ErrorCode.FRAME_SIZE_ERROR, "HEADERS too short for its padding");
        return;
      }
      padding = buffer[start++]!;
    }
    if ((flags & FLAG_PRIORITY) !== 0) {
      if (end - start < 5) {
        this.#host.fail(ErrorCode.FRAME_SIZE_ERROR, "HEADERS too short for its priority");
        return;
      }
      if (readInt31(buffer, start) === id) {
        this.#host.fail(ErrorCode.PROTOCOL_ERROR, "stream depends on itself");
        return;
      }
      start += 5;
    }
    if (padding > end - start) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, "HEADERS with more padding than payload");
      return;
    }
    end -= padding;
    const endStream = (flags & FLAG_END_STREAM) !== 0;
    if ((flags & FLAG_END_HEADERS) !== 0) {
      this.#decodeBlock(id, buffer, start, end, endStream);
      return;
    }
    this.headerBlock.open(id, endStream, this.#host.nowMs);
    this.headerBlock.append(buffer, start, end);
  }

  #continuationFrame(
    flags: number,
    id: number,
    buffer: Uint8Array,
    start: number,
    end: number,
  ): void {
    const block = this.headerBlock;
    if (!block.isOpen) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, `CONTINUATION on stream ${id} without HEADERS`);
      return;
    }
    if (++block.continuationsCount > this.#limits.maxContinuationFrames) {
      this.#host.limit("continuation_frames", "header block in too many frames");
      return;
    }
    if (start === end) {
      this.#host.glitch();
      if (this.#host.isEnded) return;
    }
    block.append(buffer, start, end);
    if ((flags & FLAG_END_HEADERS) === 0) return;
    const bytes = block.take();
    this.#decodeBlock(id, bytes, 0, bytes.length, block.endsStream);
  }

  #decodeBlock(
    id: number,
    buffer: Uint8Array,
    start: number,
    end: number,
    endStream: boolean,
  ): void {
    const list = this.#decoder.decode(buffer, start, end);
    if (list === null) {
      const { failureCode, failureReason } = this.#decoder;
      if (failureCode === ErrorCode.ENHANCE_YOUR_CALM)
        this.#host.limit("header_list", failureReason);
      else this.#host.fail(failureCode, failureReason);
      return;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      this.#role.onNewStream(id, list, endStream);
    } else if (stream.remoteClosed) {
      this.#host.streamError(stream, ErrorCode.STREAM_CLOSED, "HEADERS after END_STREAM");
    } else if (!stream.isAbandoned) {
      stream.onHeaderList(list, endStream);
    }
  }

  #priorityFrame(id: number, buffer: Uint8Array, start: number, end: number): void {
    if (id === 0) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, "PRIORITY on stream 0");
      return;
    }
    if (end - start !== 5) {
      this.#priorityError(id, ErrorCode.FRAME_SIZE_ERROR, "PRIORITY of wrong length");
      return;
    }
    if (readInt31(buffer, start) === id) {
      this.#priorityError(id, ErrorCode.PROTOCOL_ERROR, "stream depends on itself");
      return;
    }
    if (
      ++this.#priorityFrames >
      this.#limits.priorityFramesPerStream * (1 + this.#streams.openedCount)
    ) {
      this.#host.limit("priority_frames", "PRIORITY frames");
    }
  }

  /** Resets the stream, or fails the connection if the stream is not open. */
  #priorityError(id: number, code: ErrorCode, reason: string): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) this.#host.fail(code, reason);
    else this.#host.streamError(stream, code, reason);
  }

  #resetFrame(id: number, buffer: Uint8Array, start: number, end: number): void {
    if (end - start !== 4) {
      this.#host.fail(ErrorCode.FRAME_SIZE_ERROR, "RST_STREAM of wrong length");
      return;
    }
    if (id === 0 || this.#role.isIdle(id)) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, `RST_STREAM on idle stream ${id}`);
      return;
    }
    if (this.resetsAhead.delete(id)) this.#host.discountFrame();
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (!this.#streams.endLingering(id)) this.#role.onReset(null);
      return;
    }
    this.#counters.streamsReset++;
    // The peer cannot send more frames on this stream, so the stream does not need to linger.
    stream.remoteClosed = true;
    this.#host.closeStream(stream);
    stream.onAborted(readUint32(buffer, start), null);
    this.#role.onReset(stream);
  }

  #settingsFrame(flags: number, id: number, buffer: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (id !== 0) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, "SETTINGS on a stream");
      return;
    }
    if ((flags & FLAG_ACK) !== 0) {
      if (length !== 0)
        this.#host.fail(ErrorCode.FRAME_SIZE_ERROR, "SETTINGS acknowledgement with body");
      else this.#credit.settingsAcknowledged();
      return;
    }
    if (length % 6 !== 0) {
      this.#host.fail(ErrorCode.FRAME_SIZE_ERROR, "SETTINGS of wrong length");
      return;
    }
    if (
      length / 6 > this.#limits.maxSettingsEntries ||
      !this.#settingsBucket.take(this.#host.nowMs)
    ) {
      this.#host.limit("settings_frames", "SETTINGS frames or entries");
      return;
    }
    const fault = this.peerSettings.apply(buffer, start, end);
    if (fault !== null) {
      this.#host.fail(fault.code, fault.reason);
      return;
    }
    const isFirst = !this.hasPeerSettings;
    this.hasPeerSettings = true;
    this.#host.controlReply();
    this.#writer.header(0, FRAME_SETTINGS, FLAG_ACK, 0);
    // Send queued data only after the ACK, because the peer validates DATA against its old settings
    // until it receives the ACK.
    this.#sending.pumpSendable();
    if (!isFirst && length === 0) this.#host.glitch();
    if (!this.#host.isEnded) this.#role.onSettings();
  }

  #pingFrame(flags: number, id: number, buffer: Uint8Array, start: number, end: number): void {
    if (id !== 0) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, "PING on a stream");
      return;
    }
    if (end - start !== 8) {
      this.#host.fail(ErrorCode.FRAME_SIZE_ERROR, "PING of wrong length");
      return;
    }
    if ((flags & FLAG_ACK) !== 0) {
      if (isPing(buffer, start, KEEPALIVE_PING)) this.#keepAlive.acknowledged();
      else if (isPing(buffer, start, DRAIN_PING)) this.#role.onDrainPingAcknowledged();
      else this.#host.glitch();
      return;
    }
    this.#counters.pingsReceived++;
    this.#host.controlReply();
    if (this.#host.isEnded) return;
    this.#bdpAck.send();
    if (this.#role.isServer && isPing(buffer, start, BDP_PING)) this.#bdpAck.delay();
    else this.#writer.ping(FLAG_ACK, buffer.subarray(start, end));
    this.#role.onPing();
  }

  #goawayFrame(id: number, buffer: Uint8Array, start: number, end: number): void {
    if (id !== 0) {
      this.#host.fail(ErrorCode.PROTOCOL_ERROR, "GOAWAY on a stream");
      return;
    }
    if (end - start < 8) {
      this.#host.fail(ErrorCode.FRAME_SIZE_ERROR, "GOAWAY of wrong length");
      return;
    }
    const debugEnd = Math.min(end, start + 8 + 256);
    let debug = "";
    for (let i = start + 8; i < debugEnd; i++) debug += String.fromCharCode(buffer[i]!);
    this.#role.onGoaway(readInt31(buffer, start), readUint32(buffer, start + 4), debug);
  }

  #windowUpdateFrame(id: number, buffer: Uint8Array, start: number, end: number): void {
    if (end - start !== 4) {
      this.#host.fail(ErrorCode.FRAME_SIZE_ERROR, "WINDOW_UPDATE of wrong length");
      return;
    }
    const allowed =
      this.#limits.windowUpdatesPerStream * (1 + this.#streams.openedCount) +
      this.#limits.windowUpdatesPerDataFrame * this.#writer.dataFramesSent;
    if (++this.#windowUpdates > allowed) {
      this.#host.limit("window_updates", "WINDOW_UPDATE frames");
      return;
    }
    const increment = readInt31(buffer, start);
    if (id === 0) {
      if (increment === 0) {
        this.#host.fail(ErrorCode.PROTOCOL_ERROR, "WINDOW_UPDATE of zero");
        return;
      }
      if (!this.#sending.growWindow(increment)) {
        this.#host.fail(ErrorCode.FLOW_CONTROL_ERROR, "connection window over 2^31-1");
      }
      return;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (this.#role.isIdle(id)) {
        this.#host.fail(ErrorCode.PROTOCOL_ERROR, `WINDOW_UPDATE on idle stream ${id}`);
      } else if (increment === 0) {
        this.#host.fail(ErrorCode.PROTOCOL_ERROR, "WINDOW_UPDATE of zero");
      }
      return;
    }
    if (increment === 0) {
      this.#host.streamError(stream, ErrorCode.PROTOCOL_ERROR, "WINDOW_UPDATE of zero");
      return;
    }
    if (!this.#sending.growStreamWindow(stream, increment)) {
      this.#host.streamError(stream, ErrorCode.FLOW_CONTROL_ERROR, "stream window over 2^31-1");
    }
  }
}
