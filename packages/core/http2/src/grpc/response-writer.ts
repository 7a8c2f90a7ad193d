/**
 * Writes gRPC responses: headers, messages, and the status in the trailers. The common case, one
 * message with status OK, is written in a single step from a template.
 */

import { concatBytes, writeUint32 } from "@kvorum/base";
import { copyBytes } from "../core/byte-copy.ts";
import type { FrameWriter } from "../core/frame-writer.ts";
import { encodeHeaderBlock, HeaderBlockWriter } from "../core/hpack-encoder.ts";
import {
  FLAG_END_HEADERS,
  FLAG_END_STREAM,
  FRAME_DATA,
  FRAME_HEADER_BYTES,
  FRAME_HEADERS,
} from "../core/protocol.ts";
import type { Http2Stream } from "../core/stream.ts";
import type { StreamHost } from "../core/stream-host.ts";
import { messagePrefix, PREFIX_BYTES } from "./message-frame.ts";
import type { EarlyResponse } from "./request-head.ts";
import { encodeGrpcMessage, GrpcStatus, quoted } from "./status.ts";

const RESPONSE_BLOCK = encodeHeaderBlock([
  [":status", "200"],
  ["content-type", "application/grpc"],
]);
const GZIP_RESPONSE_BLOCK = encodeHeaderBlock([
  [":status", "200"],
  ["content-type", "application/grpc"],
  ["grpc-encoding", "gzip"],
]);
const OK_TRAILERS_BLOCK = encodeHeaderBlock([["grpc-status", "0"]]);

/** Longer status messages are truncated so that they fit in one frame. */
const MAX_STATUS_TEXT = 8_192;

/**
 * Response template: HEADERS, DATA frame header and message prefix, with the variable fields
 * zeroed.
 */
const DATA_OFFSET = FRAME_HEADER_BYTES + RESPONSE_BLOCK.length;
const RESPONSE_HEAD = buildResponseHead();
const RESPONSE_TAIL = buildResponseTail();

function buildResponseHead(): Uint8Array {
  const bytes = new Uint8Array(DATA_OFFSET + FRAME_HEADER_BYTES + PREFIX_BYTES);
  bytes[2] = RESPONSE_BLOCK.length;
  bytes[3] = FRAME_HEADERS;
  bytes[4] = FLAG_END_HEADERS;
  bytes.set(RESPONSE_BLOCK, FRAME_HEADER_BYTES);
  bytes[DATA_OFFSET + 3] = FRAME_DATA;
  return bytes;
}

function buildResponseTail(): Uint8Array {
  const bytes = new Uint8Array(FRAME_HEADER_BYTES + OK_TRAILERS_BLOCK.length);
  bytes[2] = OK_TRAILERS_BLOCK.length;
  bytes[3] = FRAME_HEADERS;
  bytes[4] = FLAG_END_HEADERS | FLAG_END_STREAM;
  bytes.set(OK_TRAILERS_BLOCK, FRAME_HEADER_BYTES);
  return bytes;
}

interface Failure {
  readonly status: number;
  readonly message: string;
  readonly detail?: string | undefined;
  readonly headersSent: boolean;
}

const MAX_CACHED_FAILURES = 16;
/** Recent failures by message. An overloaded server sends the same few to most of its callers. */
const cachedFailures = new Map<string, Failure & { readonly block: Uint8Array }>();
const failureWriter = new HeaderBlockWriter();

/** Returns the header block that reports a failure. It is shared and must not be modified. */
export function failureBlock(failure: Failure): Uint8Array {
  const { status, message, detail, headersSent } = failure;
  const cached = cachedFailures.get(message);
  if (cached?.status === status && cached.detail === detail && cached.headersSent === headersSent) {
    return cached.block;
  }
  const encode = (text: string): string => encodeGrpcMessage(text.slice(0, MAX_STATUS_TEXT));
  if (!headersSent) failureWriter.raw(RESPONSE_BLOCK);
  failureWriter.field("grpc-status", String(status));
  if (message !== "") failureWriter.field("grpc-message", encode(message));
  if (detail !== undefined) failureWriter.field("kvorum-error-detail", encode(detail));
  const block = failureWriter.take();
  if (cachedFailures.size === MAX_CACHED_FAILURES) cachedFailures.clear();
  if (block.length < MAX_STATUS_TEXT) cachedFailures.set(message, { ...failure, block });
  return block;
}

export class ResponseWriter {
  readonly #http: StreamHost;
  readonly #writer: FrameWriter;

  constructor(http: StreamHost) {
    this.#http = http;
    this.#writer = http.writer;
  }

  /** Writes the response headers when messages are sent separately. */
  headers(stream: Http2Stream, usesGzip: boolean): void {
    this.#writer.headers(stream.id, usesGzip ? GZIP_RESPONSE_BLOCK : RESPONSE_BLOCK, false);
  }

  /** Writes one message consisting of `head` followed by `body`. */
  message(stream: Http2Stream, isCompressed: boolean, head: Uint8Array, body: Uint8Array): void {
    const prefix = messagePrefix(isCompressed, head.length + body.length);
    this.#http.sending.joined(stream, prefix, head, body, false);
  }

  /** Writes a complete OK response: headers, one message and trailers. */
  whole(stream: Http2Stream, head: Uint8Array, body: Uint8Array): void {
    const id = stream.id;
    const sending = this.#http.sending;
    const writer = this.#writer;
    const messageBytes = head.length + body.length;
    const total = messageBytes + PREFIX_BYTES;
    if (
      total > sending.streamWindow(stream) ||
      total > sending.window ||
      total > writer.peerMaxFrameBytes ||
      sending.isCongested
    ) {
      this.headers(stream, false);
      this.message(stream, false, head, body);
      this.finishOk(stream);
      return;
    }
    sending.window -= total;
    writer.dataFramesSent++;
    writer.headersSent += 2;
    const output = writer.output;
    output.reserve(RESPONSE_HEAD.length + messageBytes + RESPONSE_TAIL.length);
    const bytes = output.bytes;
    const start = output.length;
    let offset = copyBytes(RESPONSE_HEAD, bytes, start);
    writeUint32(bytes, start + 5, id);
    const data = start + DATA_OFFSET;
    bytes[data] = total >>> 16;
    bytes[data + 1] = total >>> 8;
    bytes[data + 2] = total;
    writeUint32(bytes, data + 5, id);
    writeUint32(bytes, data + 10, messageBytes);
    if (head.length > 0) offset = copyBytes(head, bytes, offset);
    offset = copyBytes(body, bytes, offset);
    const tail = offset;
    offset = copyBytes(RESPONSE_TAIL, bytes, offset);
    writeUint32(bytes, tail + 5, id);
    output.length = offset;
    writer.announce(true);
    this.#http.onSendingFinished(stream);
  }

  /**
   * Writes an uncompressed message and the OK trailers. `body` is borrowed and must not be
   * modified.
   */
  long(stream: Http2Stream, head: Uint8Array, body: Uint8Array): void {
    const { sending } = this.#http;
    sending.raw(stream, concatBytes([messagePrefix(false, head.length + body.length), head]));
    sending.lend(stream, body);
    this.finishOk(stream);
  }

  finishOk(stream: Http2Stream): void {
    this.#http.sending.finish(stream, OK_TRAILERS_BLOCK);
  }

  /**
   * Finishes a call with a non-OK status. If no headers were sent yet, this is a single-frame
   * Trailers-Only response.
   */
  finishFailed(stream: Http2Stream, failure: Failure): void {
    if (this.#http.isEnded || stream.isGone) return;
    this.#http.sending.finish(stream, failureBlock(failure));
  }

  /** Responds to a request immediately in one frame, without creating a stream object. */
  early(streamId: number, response: EarlyResponse): void {
    this.#writer.headers(
      streamId,
      encodeHeaderBlock([
        [":status", String(response.httpStatus)],
        ["content-type", "application/grpc"],
        ["grpc-status", String(response.grpcStatus)],
        ["grpc-message", encodeGrpcMessage(response.message.slice(0, MAX_STATUS_TEXT))],
      ]),
      true,
    );
  }

  /** Sends grpc-go's response to a non-gRPC request. */
  notGrpc(stream: Http2Stream, contentType: string): void {
    const type = quoted(contentType.slice(0, MAX_STATUS_TEXT));
    this.early(stream.id, {
      httpStatus: 415,
      grpcStatus: GrpcStatus.InvalidArgument,
      message: `invalid gRPC request content-type ${type}`,
    });
    this.#http.onSendingFinished(stream);
  }
}
