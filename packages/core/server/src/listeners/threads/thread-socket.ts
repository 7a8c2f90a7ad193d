/**
 * The main thread's end of a connection that an I/O thread owns. Like a `net.Socket`, it is a stream
 * until the HTTP/2 server takes it over, and then bypasses the stream's buffers.
 */

import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { DirectSocket } from "@kvorum/http2";
import { peerFromCopies } from "@kvorum/net";
import type { HandshakeListener } from "../../tls/handshaker.ts";
import {
  type HandshakeMessage,
  INPUT_STEP_BYTES,
  MAX_WRITE_BYTES,
  ToMain,
  ToThread,
} from "./protocol.ts";
import { NO_DATA } from "./ring.ts";

type Callback = (error?: Error | null) => void;

export interface ThreadSocketOptions {
  /** The accepted socket. It has no descriptor any more, and closes together with this one. */
  readonly raw: Socket;
  readonly descriptor: number;
  /** Null for a plaintext connection. */
  readonly handshake: HandshakeListener<ThreadSocket> | null;
  /** Sends a record. `data` may be read until the thread has responded. */
  readonly send: (type: number, data: Uint8Array) => void;
}

/** Input is copied out of shared memory, which some decoders reject. */
const inputBuffer = new Uint8Array(INPUT_STEP_BYTES);

export class ThreadSocket extends Duplex implements DirectSocket {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly encrypted: boolean;
  authorized = false;
  readonly #descriptor: number;
  readonly #send: ThreadSocketOptions["send"];
  #handshake: HandshakeListener<ThreadSocket> | null;
  #onRead: ((chunk: Uint8Array) => void) | null = null;
  #isReading = false;
  #consumedBytes = 0;
  /** The callback of the write in progress, and the bytes that have not been sent to the thread. */
  #onWritten: Callback | null = null;
  #unsent = NO_DATA;
  #endAfterWrite: Callback | null = null;
  #isClosedInThread = false;
  #onClosedInThread: (() => void) | null = null;

  constructor({ raw, descriptor, handshake, send }: ThreadSocketOptions) {
    super({ allowHalfOpen: false, highWaterMark: raw.readableHighWaterMark });
    this.remoteAddress = raw.remoteAddress;
    this.remotePort = raw.remotePort;
    this.encrypted = handshake !== null;
    this.#descriptor = descriptor;
    this.#handshake = handshake;
    this.#send = send;
    raw.once("close", () => this.destroy());
    this.once("close", () => raw.destroy());
    // The close event follows every error.
    this.on("error", () => {});
  }

  get descriptor(): number {
    return this.destroyed ? -1 : this.#descriptor;
  }

  // ---- Records and messages from the thread.

  handle(type: number, data: Uint8Array): void {
    if (type === ToMain.Closed) this.closedInThread(Buffer.from(data).toString());
    else if (this.destroyed) return;
    else if (type === ToMain.Input) this.#received(data);
    else if (type === ToMain.Written) this.#written();
    else {
      this.push(null);
      this.read(0);
    }
  }

  handshakeEnded(message: HandshakeMessage): void {
    const listener = this.#handshake!;
    this.#handshake = null;
    if (this.destroyed) return;
    if ("error" in message) listener.onFailure(message.error, message.serverName);
    else {
      listener.onFinish({
        socket: this,
        serverName: message.serverName,
        version: message.version,
        peer: peerFromCopies(message),
        sendAlert: (alert) => this.#send(ToThread.Alert, Uint8Array.of(alert)),
        proceed: () => this.#send(ToThread.Proceed, NO_DATA),
      });
    }
  }

  /** @param reason - empty if the connection closed without an error. */
  closedInThread(reason: string): void {
    this.#isClosedInThread = true;
    const onWritten = this.#onWritten;
    this.#onWritten = null;
    this.destroy(reason === "" ? undefined : new Error(reason));
    onWritten?.(new Error(reason || "closed by the peer"));
    this.#onClosedInThread?.();
  }

  // ---- Input.

  readDirectly(onRead: (chunk: Uint8Array) => void): void {
    this.#onRead = onRead;
    this.#setReading(false);
  }

  /** Input that was in flight during `pause` is delivered too, so that the reader accounts for it. */
  #received(data: Uint8Array): void {
    const { length } = data;
    if (this.#onRead !== null) {
      inputBuffer.set(data);
      this.#onRead(inputBuffer.subarray(0, length));
    } else if (!this.push(data.slice())) this.#setReading(false);
    this.#consumedBytes += length;
    if (this.#consumedBytes < INPUT_STEP_BYTES) return;
    this.#consumedBytes -= INPUT_STEP_BYTES;
    this.#send(ToThread.Consumed, NO_DATA);
  }

  #setReading(isReading: boolean): void {
    if (isReading === this.#isReading) return;
    this.#isReading = isReading;
    this.#send(isReading ? ToThread.Resume : ToThread.Pause, NO_DATA);
  }

  override _read(): void {
    if (this.#onRead === null) this.#setReading(true);
  }

  override pause(): this {
    if (this.#onRead !== null) this.#setReading(false);
    return super.pause();
  }

  override resume(): this {
    if (this.#onRead !== null) this.#setReading(true);
    return super.resume();
  }

  // ---- Output.

  /** Completes when the kernel has accepted the bytes, so backpressure works as on a local socket. */
  writeDirectly(bytes: Uint8Array, done: Callback): void {
    if (this.destroyed) {
      done(new Error("the socket is closed"));
      return;
    }
    this.#onWritten = done;
    const isLast = bytes.length <= MAX_WRITE_BYTES;
    this.#unsent = isLast ? NO_DATA : bytes.subarray(MAX_WRITE_BYTES);
    this.#send(ToThread.Write, isLast ? bytes : bytes.subarray(0, MAX_WRITE_BYTES));
  }

  #written(): void {
    const done = this.#onWritten!;
    if (this.#unsent.length > 0) {
      this.writeDirectly(this.#unsent, done);
      return;
    }
    this.#onWritten = null;
    done();
    const finish = this.#endAfterWrite;
    this.#endAfterWrite = null;
    if (finish !== null) this.#end(finish);
  }

  override _write(bytes: Uint8Array, _encoding: string, done: Callback): void {
    this.writeDirectly(bytes, done);
  }

  override _final(done: Callback): void {
    this.#end(done);
  }

  #end(done: Callback): void {
    if (this.#onWritten !== null) this.#endAfterWrite = done;
    else {
      this.#send(ToThread.End, NO_DATA);
      done();
    }
  }

  /** The close event waits until the thread has closed the descriptor. */
  override _destroy(error: Error | null, done: Callback): void {
    if (this.#isClosedInThread) done(error);
    else {
      this.#onClosedInThread = () => done(error);
      this.#send(ToThread.Destroy, NO_DATA);
    }
  }
}
