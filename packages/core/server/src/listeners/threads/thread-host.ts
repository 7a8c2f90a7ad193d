/** The main thread's end of one I/O thread: the worker, its rings and its connections. */

import type { Socket } from "node:net";
import type { SecureContextOptions } from "node:tls";
import { MessageChannel, receiveMessageOnPort, Worker } from "node:worker_threads";
import { queueMicrotask } from "@kvorum/base/microtask";
import { unreferencedTimers } from "@kvorum/base/system";
import type { MovedHandshake } from "../../tls/terminator.ts";
import {
  MAX_WRITE_BYTES,
  type OpenMessage,
  type ThreadData,
  ToMain,
  ToThread,
} from "./protocol.ts";
import { createRing, NO_DATA, RingReader, RingWriter } from "./ring.ts";
import { ThreadSocket } from "./thread-socket.ts";

/** The thread's file has the extension of this one: in the source or in a bundle. */
const THREAD_FILE = `./io-thread${/\.\w+$/.exec(import.meta.url)![0]}`;

const TO_THREAD_BYTES = 4 * MAX_WRITE_BYTES;
const TO_MAIN_BYTES = 1 << 20;
/** Larger writes leave a quarter of the ring free and may be overtaken, so that they delay no small response. */
const SMALL_WRITE_BYTES = 16 << 10;
/** The interval of retries while the ring is full and the thread sends nothing. */
const RETRY_MS = 1;

export interface TlsHandover extends MovedHandshake {
  readonly hello: Uint8Array;
}

export interface ThreadHostOptions {
  readonly onHelloHandled: () => void;
  /** The thread has exited without `close`. */
  readonly onDeath: (cause: unknown) => void;
}

type WaitingRecord = readonly [type: number, id: number, data: Uint8Array];

export class ThreadHost {
  readonly worker: Worker;
  readonly #options: ThreadHostOptions;
  readonly #messages = new MessageChannel();
  readonly #ring: RingWriter;
  readonly #sockets = new Map<number, ThreadSocket>();
  /**
   * Records that did not fit into the ring, oldest first. They are not copied, and a connection has
   * only one write in progress, which the HTTP/2 server counts as its memory.
   */
  readonly #waiting = new Set<WaitingRecord>();
  readonly #waitingLarge = new Set<WaitingRecord>();
  #isRetryScheduled = false;
  #lastId = 0;
  #context: SecureContextOptions | null = null;
  #isClosing = false;
  #hasExited = false;

  constructor(options: ThreadHostOptions) {
    this.#options = options;
    const workerData: ThreadData = {
      toThread: createRing(TO_THREAD_BYTES),
      toMain: createRing(TO_MAIN_BYTES),
      messages: this.#messages.port2,
    };
    this.worker = new Worker(new URL(THREAD_FILE, import.meta.url), {
      name: "io",
      workerData,
      transferList: [workerData.messages],
      resourceLimits: { maxYoungGenerationSizeMb: 8 },
    });
    this.#ring = new RingWriter(workerData.toThread, {
      wakeReader: () => this.worker.postMessage(null),
      defer: queueMicrotask,
    });
    const reader = new RingReader(workerData.toMain, (type, id, data) =>
      this.#handle(type, id, data),
    );
    let cause: unknown = null;
    this.worker.on("message", () => {
      reader.wake();
      this.#sendWaiting();
    });
    this.worker.on("error", (error) => (cause = error));
    this.worker.on("exit", (code) => this.#exited(cause ?? `exit code ${code}`));
  }

  get connectionsCount(): number {
    return this.#sockets.size;
  }

  /** Passes a descriptor of `raw` to the thread. */
  open(raw: Socket, descriptor: number, tls: TlsHandover | null): ThreadSocket {
    do this.#lastId = (this.#lastId + 1) | 0;
    while (this.#sockets.has(this.#lastId));
    const id = this.#lastId;
    const send = (type: number, data: Uint8Array): void => this.#send(type, id, data);
    const socket = new ThreadSocket({ raw, descriptor, handshake: tls?.listener ?? null, send });
    this.#sockets.set(id, socket);
    this.#messages.port1.postMessage({
      descriptor,
      tls: tls && {
        // A view would be cloned with its whole buffer.
        hello: new Uint8Array(tls.hello),
        requestsCertificate: tls.requestsCertificate,
        context: tls.context === this.#context ? null : tls.context,
      },
    } satisfies OpenMessage);
    if (tls !== null) this.#context = tls.context;
    send(ToThread.Message, NO_DATA);
    return socket;
  }

  #handle(type: number, id: number, data: Uint8Array): void {
    if (this.#hasExited) return;
    const socket = this.#sockets.get(id);
    if (type === ToMain.HelloHandled) this.#options.onHelloHandled();
    else if (type === ToMain.Message) {
      const { message } = receiveMessageOnPort(this.#messages.port1)!;
      socket?.handshakeEnded(message);
    } else {
      if (type === ToMain.Closed) this.#sockets.delete(id);
      socket?.handle(type, data);
    }
  }

  #send(type: number, id: number, data: Uint8Array): void {
    if (this.#hasExited) return;
    const isLarge = data.length > SMALL_WRITE_BYTES;
    const queue = isLarge ? this.#waitingLarge : this.#waiting;
    if (this.#waiting.size === 0 && queue.size === 0 && this.#tryWrite(type, id, data)) return;
    queue.add([type, id, data]);
    this.#retryLater();
  }

  #tryWrite(type: number, id: number, data: Uint8Array): boolean {
    const spareBytes = data.length > SMALL_WRITE_BYTES ? TO_THREAD_BYTES / 4 : 0;
    return this.#ring.tryWrite(type, id, data, spareBytes);
  }

  #sendWaiting(): void {
    if (this.#hasExited || this.#waiting.size + this.#waitingLarge.size === 0) return;
    for (const queue of [this.#waiting, this.#waitingLarge]) {
      for (const record of queue) {
        const [type, id, data] = record;
        const isObsolete = type === ToThread.Write && !this.#sockets.has(id);
        if (!isObsolete && !this.#tryWrite(type, id, data)) {
          this.#retryLater();
          return;
        }
        queue.delete(record);
      }
    }
  }

  #retryLater(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    unreferencedTimers.after(RETRY_MS, () => {
      this.#isRetryScheduled = false;
      this.#sendWaiting();
    });
  }

  #exited(cause: unknown): void {
    this.#hasExited = true;
    this.#messages.port1.close();
    if (!this.#isClosing) this.#options.onDeath(cause);
    for (const socket of this.#sockets.values()) socket.closedInThread("the I/O thread exited");
    this.#sockets.clear();
  }

  /** Closes the connections and then stops the thread, which would leak descriptors in flight. */
  async close(): Promise<void> {
    this.#isClosing = true;
    const closing = [...this.#sockets.values()].map(
      (socket) => new Promise((resolve) => socket.destroy().once("close", resolve)),
    );
    await Promise.all(closing);
    await this.worker.terminate();
  }
}
