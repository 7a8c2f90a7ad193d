/**
 * Runs the requests of one HTTP/1.1 connection one at a time (RFC 9112, section 9.3.2). Node.js
 * reports each pipelined request as soon as it is parsed, and orders only the responses.
 *
 * Reading pauses only while something waits. The running request's body has then fully arrived.
 */

import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { resumeHttpSocket } from "@kvorum/base/node-internals";

/**
 * A connection is not read while this many requests wait, or once this many bytes have followed the
 * oldest one. Below these limits, reading continues so that a disconnect is noticed.
 */
const MAX_PIPELINED_REQUESTS = 32;
const MAX_PIPELINED_BYTES = 64 * 1024;

interface WaitingRequest {
  readonly response: ServerResponse;
  readonly start: () => void;
  /** The socket's `bytesRead` when the request's headers were parsed. */
  readonly position: number;
}

const pipelines = new WeakMap<Socket, RequestPipeline>();

export class RequestPipeline {
  readonly #socket: Socket;
  readonly #waiting: WaitingRequest[] = [];
  #running: ServerResponse | null = null;
  #takeOver: (() => void) | null = null;
  #isListening = false;
  #isPaused = false;

  static of(socket: Socket): RequestPipeline {
    let pipeline = pipelines.get(socket);
    if (pipeline === undefined) pipelines.set(socket, (pipeline = new RequestPipeline(socket)));
    return pipeline;
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** Whether a request has started and its handler has not finished the response. */
  get isResponding(): boolean {
    return this.#running?.writableEnded === false;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0 || this.#takeOver !== null;
  }

  /** Calls `start` once all earlier responses are sent, unless the connection closes first. */
  add(response: ServerResponse, start: () => void): void {
    if (!this.#isListening) {
      this.#isListening = true;
      // Node.js resumes the socket whenever it has parsed a request or a handler reads a body.
      this.#socket.on("data", this.#limitReading).on("resume", this.#limitReading);
    }
    if (this.#running === null && !this.hasWaiting) {
      this.#run(response, start);
      return;
    }
    this.#waiting.push({ response, start, position: this.#socket.bytesRead });
    this.#limitReading();
  }

  /**
   * Calls `callback` once all complete requests have their responses. Use it if no further request
   * can be parsed, after an upgrade or malformed input. An incomplete request no longer starts.
   */
  takeOver(callback: () => void): void {
    if (this.#waiting.at(-1)?.response.req.complete === false) this.#waiting.pop();
    if (this.hasWaiting || this.#running?.req.complete === true) {
      this.#takeOver ??= callback;
      this.#limitReading();
    } else callback();
  }

  #run(response: ServerResponse, start: () => void): void {
    this.#running = response;
    response.on("close", this.#onResponseClosed);
    // Node.js itself responds to some requests, and such a response may still hold the socket.
    if (response.socket === null) response.once("socket", () => process.nextTick(start));
    else if (this.#socket.writable) start();
  }

  readonly #onResponseClosed = (): void => {
    this.#running = null;
    // Yield, because one read can contain thousands of requests.
    if (this.hasWaiting) setImmediate(() => this.#runNext());
  };

  #runNext(): void {
    if (!this.#socket.writable) return;
    const next = this.#waiting.shift();
    if (next !== undefined) this.#run(next.response, next.start);
    else {
      const takeOver = this.#takeOver;
      this.#takeOver = null;
      takeOver?.();
    }
    if (!this.#isPaused || this.#isFull) return;
    this.#isPaused = false;
    resumeHttpSocket(this.#socket);
  }

  get #isFull(): boolean {
    if (this.#takeOver !== null || this.#waiting.length >= MAX_PIPELINED_REQUESTS) return true;
    const oldest = this.#waiting[0];
    return oldest !== undefined && this.#socket.bytesRead - oldest.position >= MAX_PIPELINED_BYTES;
  }

  readonly #limitReading = (): void => {
    if (!this.#isFull) return;
    this.#isPaused = true;
    this.#socket.pause();
  };
}
