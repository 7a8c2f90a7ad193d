/**
 * The entry point of an I/O thread. It reads, writes, encrypts and decrypts, and makes no decisions:
 * the main thread checks certificates, enforces limits and timeouts, and says when to read.
 */

import { Socket } from "node:net";
import type { SecureContextOptions } from "node:tls";
import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { readIntoBuffer, writeUnqueued } from "@kvorum/base/node-internals";
import { copyPeerCertificates } from "@kvorum/net";
import { type FinishedHandshake, Handshaker } from "../../tls/handshaker.ts";
import {
  type HandshakeMessage,
  INPUT_STEP_BYTES,
  INPUT_WINDOW_BYTES,
  type OpenMessage,
  type ThreadData,
  ToMain,
  ToThread,
} from "./protocol.ts";
import { NO_DATA, RingReader, RingWriter } from "./ring.ts";

const { messages, ...rings } = workerData as ThreadData;
/** While this ring is full, the thread blocks, and further input stays in the kernel. */
const toMain = new RingWriter(rings.toMain, {
  wakeReader: () => parentPort!.postMessage(null),
  defer: setImmediate,
});
const readBuffer = new Uint8Array(INPUT_STEP_BYTES);
const connections = new Map<number, Connection>();
const handshakers = new Map<boolean, Handshaker>();
let context: SecureContextOptions = {};

class Connection {
  readonly #id: number;
  /** The TCP socket, until a TLS handshake replaces it. */
  #socket: Socket;
  #handshake: FinishedHandshake<Socket> | null = null;
  #isPaused = true;
  #unconsumedBytes = 0;
  #error = "";

  constructor(id: number, { descriptor, tls }: OpenMessage) {
    this.#id = id;
    const raw = new Socket({ fd: descriptor, readable: true, writable: true });
    this.#socket = raw;
    // Node.js may report the cause of a failed handshake just after the close event.
    raw.on("error", this.#fail).on("close", () => setImmediate(() => this.#closed()));
    if (tls === null) {
      this.#use(raw);
      this.#startReading();
    } else this.#startHandshake(raw, tls);
  }

  #startHandshake(raw: Socket, tls: NonNullable<OpenMessage["tls"]>): void {
    const { hello, requestsCertificate } = tls;
    context = tls.context ?? context;
    const handshaker = handshakers.getOrInsertComputed(
      requestsCertificate,
      () => new Handshaker({ protocols: ["h2"], requestsCertificate, awaitsDecision: true }),
    );
    raw.unshift(hello);
    handshaker.start(raw, context, {
      onFailure: (error, serverName) => this.#report({ error, serverName }),
      onFinish: (handshake) => {
        const { socket, serverName, version, peer } = handshake;
        this.#handshake = handshake;
        this.#use(socket.on("error", this.#fail));
        this.#report({ serverName, version, ...copyPeerCertificates(peer) });
      },
    });
    setImmediate(() => toMain.write(ToMain.HelloHandled, this.#id, NO_DATA));
  }

  #report(message: HandshakeMessage): void {
    messages.postMessage(message);
    toMain.write(ToMain.Message, this.#id, NO_DATA);
  }

  #use(socket: Socket): void {
    this.#socket = socket;
    // The responses to the last input have not arrived from the main thread yet.
    socket.allowHalfOpen = true;
    socket.on("end", () => toMain.write(ToMain.Ended, this.#id, NO_DATA));
  }

  #startReading(): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    for (let chunk = socket.read(); chunk !== null; chunk = socket.read()) this.#forward(chunk);
    const onRead = (length: number): void => this.#forward(readBuffer.subarray(0, length));
    if (!readIntoBuffer(socket, readBuffer, onRead)) {
      socket.on("data", (chunk: Buffer) => this.#forward(chunk));
    }
    this.#updateReading();
  }

  #forward(chunk: Uint8Array): void {
    if (chunk.length > INPUT_STEP_BYTES) {
      this.#forward(chunk.subarray(0, INPUT_STEP_BYTES));
      this.#forward(chunk.subarray(INPUT_STEP_BYTES));
      return;
    }
    toMain.write(ToMain.Input, this.#id, chunk);
    this.#unconsumedBytes += chunk.length;
    if (this.#unconsumedBytes >= INPUT_WINDOW_BYTES) this.#socket.pause();
  }

  #updateReading(): void {
    if (this.#isPaused || this.#unconsumedBytes >= INPUT_WINDOW_BYTES) this.#socket.pause();
    else this.#socket.resume();
  }

  handle(type: number, data: Uint8Array): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    switch (type) {
      case ToThread.Write:
        // The write may outlast the record.
        writeUnqueued(socket, data.slice(), this.#written);
        break;
      case ToThread.Pause:
      case ToThread.Resume:
        this.#isPaused = type === ToThread.Pause;
        this.#updateReading();
        break;
      case ToThread.Consumed:
        this.#unconsumedBytes -= INPUT_STEP_BYTES;
        this.#updateReading();
        break;
      case ToThread.Proceed:
        this.#handshake!.proceed();
        this.#handshake = null;
        this.#startReading();
        break;
      case ToThread.Alert:
        this.#handshake!.sendAlert(data[0]!);
        break;
      case ToThread.End:
        socket.end();
        break;
      case ToThread.Destroy:
        socket.destroy();
        break;
      default:
        throw new Error(`unknown record type ${type}`);
    }
  }

  readonly #written = (error?: Error | null): void => {
    if (error) this.#fail(error);
    else toMain.write(ToMain.Written, this.#id, NO_DATA);
  };

  readonly #fail = (error: Error): void => {
    this.#error ||= error.message;
    this.#socket.destroy();
  };

  #closed(): void {
    this.#socket.destroy();
    connections.delete(this.#id);
    toMain.write(ToMain.Closed, this.#id, Buffer.from(this.#error.slice(0, 1000)));
  }
}

const fromMain = new RingReader(rings.toThread, (type, id, data) => {
  if (type !== ToThread.Message) connections.get(id)?.handle(type, data);
  else connections.set(id, new Connection(id, receiveMessageOnPort(messages)!.message));
});
parentPort!.on("message", () => fromMain.wake());
