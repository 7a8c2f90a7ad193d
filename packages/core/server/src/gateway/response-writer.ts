/**
 * Writes the protobuf messages or the error of a gateway call as JSON. It also accounts for the
 * memory of unread output, and disconnects a client that stops reading.
 */

import { concatBytes, Scheduler } from "@kvorum/base";
import { GrpcStatus } from "@kvorum/proto";
import { OutputStall } from "../http/buffers/output-stall.ts";
import { UnsentOutput } from "../http/buffers/unsent-output.ts";
import type { HttpExchange } from "../http/exchange.ts";
import type { CallOptions } from "./call-options.ts";
import { ChunkJoiner } from "./chunk-joiner.ts";
import { JsonParts, jsonChunks } from "./json-parts.ts";
import { escapeForStream, protoToJson } from "./proto-to-json.ts";
import { errorBody, errorLine, headerText, httpStatusOf } from "./status-response.ts";
import { type TextChunk, TextOutput } from "./text-output.ts";

export const WATCH_PATH = "/etcdserverpb.Watch/Watch";
/** Messages larger than this are converted to JSON in chunks, after the handler has returned. */
export const LARGE_MESSAGE_BYTES = 256 * 1024;
/** A large message is in memory as protobuf and as JSON. */
const MESSAGE_COPIES = 2;

/** The state of a streamed response. A short unary response is sent whole, and never starts one. */
type StreamState =
  /** The status has not been sent, so a failure can still get its own. */
  | "not-started"
  | "flowing"
  /** The last write reported backpressure, and the handler waits for `onDrain`. */
  | "blocked";

export class ResponseWriter {
  readonly #options: CallOptions;
  readonly #output: TextOutput;
  readonly #unsent: UnsentOutput;
  readonly #stall: OutputStall;
  #stream: StreamState = "not-started";
  /** A response waits for memory at most once. */
  #wasDeferred = false;
  /** JSON encoder for a response that is sent in parts. */
  #parts: JsonParts | null = null;
  #awaitedBytes = 0;
  #joiner: ChunkJoiner | null = null;

  /** @param onDrain - called when writing may resume after `send` or `writePart` has returned false. */
  constructor(options: CallOptions, onDrain: () => void) {
    const { exchange, limits, timers } = options;
    this.#options = options;
    this.#stall = new OutputStall({ exchange, timers, limitMs: limits.outputStallTimeoutMs });
    this.#unsent = new UnsentOutput(exchange, options.buffers.responses, () => this.#output.stop());
    this.#output = new TextOutput({
      exchange,
      scheduler: Scheduler.of(options),
      onFull: () => {
        this.#stall.watch();
        this.#unsent.update();
      },
      onIdle: () => {
        if (this.#stream !== "blocked") return;
        this.#stream = "flowing";
        onDrain();
      },
    });
    exchange.onDrain(() => {
      this.#stall.stop();
      this.#output.drained();
    });
  }

  /** Whether the memory budget has capacity for `bytes` of watch events now. */
  hasCapacity(bytes: number): boolean {
    return this.#options.buffers.responses.admits(this.#unsent, { kind: "event", bytes });
  }

  /** Reserves `bytes` and returns false, or returns true and calls `retry` once memory is free. */
  defers(bytes: number, retry: () => void): boolean {
    const budget = this.#options.buffers.responses;
    const message = { kind: "sized", bytes } as const;
    if (this.#wasDeferred || budget.admits(this.#unsent, message)) {
      this.#unsent.reserve(bytes);
      return false;
    }
    this.#wasDeferred = true;
    budget.wait(this.#unsent, message, retry);
    return true;
  }

  /** Releases the reservation of `defers`. Output that has been written stays accounted for. */
  unreserve(): void {
    this.#unsent.reserve(0);
  }

  /** Sends the whole response of a unary call, whose message is `head` followed by `body`. */
  respond(head: Uint8Array, body: Uint8Array): void {
    const { exchange, method } = this.#options;
    const sizeBytes = head.length + body.length;
    if (sizeBytes <= LARGE_MESSAGE_BYTES) {
      setSuccessHeaders(exchange);
      const json = protoToJson(method.response, joined(head, body));
      exchange.respond(200, json, { isChunked: acceptsTrailers(exchange) });
      this.#unsent.update();
      return;
    }
    this.#beginLongResponse(sizeBytes);
    const chunks = this.#joiner!.end(jsonChunks(method.response, body, head));
    this.#output.write(this.#accounted(chunks, MESSAGE_COPIES * sizeBytes));
    this.#output.end();
  }

  /** Starts a unary response whose message follows in `writePart` calls. */
  beginParts(messageBytes: number): void {
    this.#awaitedBytes = messageBytes;
    this.#parts = new JsonParts(this.#options.method.response);
    this.#beginLongResponse(messageBytes);
  }

  /** Returns false on backpressure. Once `hasAllParts` is true, call `endParts`. */
  writePart(part: Uint8Array): boolean {
    this.#awaitedBytes -= part.length;
    // Copy the part, because it may be converted to JSON after the handler has reused its memory.
    const chunks = this.#parts!.add(new Uint8Array(part));
    return this.#write(this.#accounted(this.#joiner!.add(chunks), part.length));
  }

  get hasAllParts(): boolean {
    return this.#awaitedBytes === 0;
  }

  endParts(): void {
    this.#output.write(this.#joiner!.end(this.#parts!.end()));
    this.#output.end();
  }

  /** Sends the status and the headers of a streamed response, unless they have been sent. */
  begin(): void {
    if (this.#stream !== "not-started") return;
    this.#stream = "flowing";
    setSuccessHeaders(this.#options.exchange);
    this.#options.exchange.begin(200);
  }

  /** Sends one message of a stream. Returns false on backpressure. */
  send(head: Uint8Array, body: Uint8Array): boolean {
    const { response } = this.#options.method;
    const sizeBytes = head.length + body.length;
    this.begin();
    return this.#write(
      sizeBytes <= LARGE_MESSAGE_BYTES
        ? `{"result":${escapeForStream(protoToJson(response, joined(head, body)))}}\n`
        : this.#accounted(this.#longLine(concatBytes([head, body])), MESSAGE_COPIES * sizeBytes),
    );
  }

  /** Finishes a stream after its queued messages. */
  end(): void {
    this.#output.end();
  }

  fail(status: number, message: string, detail?: string): void {
    const { exchange, route } = this.#options;
    if (this.#stream === "not-started") {
      if (detail !== undefined) exchange.setHeader("Kvorum-Error-Detail", headerText(detail));
      if (status === GrpcStatus.Unauthenticated)
        exchange.setHeader("Www-Authenticate", headerText(message));
      exchange.setHeader("Content-Type", "application/json");
      const body = route.isUnary ? errorBody(status, message) : errorLine(status, message);
      exchange.respond(httpStatusOf(status), body);
    } else if (route.isUnary) {
      // Abort the connection, so that the client does not mistake a truncated message for a
      // complete one.
      exchange.destroy();
    } else {
      this.#output.write(errorLine(status, message));
      this.#output.end();
    }
  }

  /** Discards the queued output and releases its memory, because the client has disconnected. */
  discard(): void {
    this.#stall.stop();
    this.#unsent.close();
    this.#output.stop();
    this.#joiner?.release();
  }

  #write(text: string | Iterable<TextChunk>): boolean {
    const hasCapacity = this.#output.write(text);
    this.#stream = hasCapacity ? "flowing" : "blocked";
    return hasCapacity;
  }

  #beginLongResponse(messageBytes: number): void {
    const { exchange, limits, joinBudget } = this.#options;
    // The JSON is larger than the message.
    const mayJoin = exchange.hasChunks === true && messageBytes <= limits.maxChunkBytes;
    this.#joiner = new ChunkJoiner(mayJoin ? limits.maxChunkBytes : 0, joinBudget);
    this.begin();
  }

  /** Counts `bytes` against the memory budget until all `chunks` have been written. */
  #accounted(chunks: Iterable<TextChunk>, bytes: number): Iterable<TextChunk> {
    const unsent = this.#unsent;
    unsent.update(bytes);
    return (function* () {
      yield* chunks;
      unsent.update(-bytes);
    })();
  }

  #longLine(message: Uint8Array): Iterable<TextChunk> {
    const { exchange, limits, method, route } = this.#options;
    const chunks = lineChunks(jsonChunks(method.response, message));
    if (route.path !== WATCH_PATH || exchange.hasChunks !== true) return chunks;
    return new ChunkJoiner(limits.maxChunkBytes).end(chunks);
  }
}

function joined(head: Uint8Array, body: Uint8Array): Uint8Array {
  if (head.length === 0) return body;
  return body.length === 0 ? head : concatBytes([head, body]);
}

/** Wraps JSON chunks as one line of a streaming response. */
function* lineChunks(chunks: Iterable<string>): Generator<string, void> {
  yield '{"result":';
  for (const chunk of chunks) yield escapeForStream(chunk);
  yield "}\n";
}

function setSuccessHeaders(exchange: HttpExchange): void {
  exchange.setHeader("Content-Type", "application/json");
  exchange.setHeader("Grpc-Metadata-Content-Type", "application/grpc");
}

function acceptsTrailers(exchange: HttpExchange): boolean {
  return /(^|[ ,])trailers($|[ ,;])/i.test(exchange.header("te") ?? "");
}
