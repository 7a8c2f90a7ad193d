/**
 * An outgoing connection to a peer. It dials with a timeout, parses responses, and is closed only
 * once.
 *
 * The owner's callbacks are called in this order: `opened`, then the headers, body and end of each
 * response, and finally `closed`, exactly once and with the reason. If the owner closes the
 * connection itself, it receives no further callbacks.
 */

import { connect as connectTcp, type Socket } from "node:net";
import { messageOf, type TimerHandle } from "@kvorum/base";
import { connectTls } from "@kvorum/net";
import { ResponseReader, type ResponseSink } from "./http-response.ts";
import { chunksTo } from "./socket-io.ts";
import type { TransportContext } from "./transport-context.ts";
import type { PeerUrl } from "./url-rotation.ts";

export interface ConnectionOwner extends ResponseSink {
  opened(): void;
  /** Called after a whole socket chunk has been delivered. */
  chunkRead(): void;
  closed(reason: string): void;
}

export class ClientConnection {
  readonly url: PeerUrl;
  /** When the last byte was received. */
  lastReadMs: number;
  /** Whether the dial failed because nothing listens at the URL. */
  wasRefused = false;
  readonly #context: TransportContext;
  readonly #owner: ConnectionOwner;
  readonly #reader: ResponseReader;
  #socket: Socket | null = null;
  #dialTimer: TimerHandle | null = null;
  #isOpened = false;
  #isClosed = false;

  /** Starts dialing. The owner is never called before the constructor returns. */
  constructor(context: TransportContext, url: PeerUrl, owner: ConnectionOwner) {
    this.#context = context;
    this.url = url;
    this.#owner = owner;
    this.#reader = new ResponseReader(owner, context.limits.responseBytes);
    this.lastReadMs = context.clock.monotonicMs();
    let socket: Socket;
    try {
      socket = this.#dial();
    } catch (error) {
      // Treat errors such as unreadable certificates like any other connection failure.
      context.timers.soon(() => this.#lost(messageOf(error)));
      return;
    }
    this.#socket = socket;
    context.track(socket);
    socket.setNoDelay(true);
    socket.on("error", (error: NodeJS.ErrnoException) => {
      // ENOENT means that a Unix socket was removed.
      this.wasRefused =
        error.syscall === "connect" && (error.code === "ECONNREFUSED" || error.code === "ENOENT");
      this.#lost(messageOf(error));
    });
    socket.on("end", () => this.#ended());
    socket.on("close", () => this.#ended());
    this.#limit(context.dialTimeoutMs, "dial timeout");
    if (!url.isTls) return;
    socket.once("connect", () =>
      this.#limit(context.limits.handshakeTimeoutMs, "TLS handshake timeout"),
    );
  }

  /** The socket, for writing once the connection is open. */
  get socket(): Socket {
    return this.#socket!;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Whether the connection is between responses, meaning that no response is partially received.
   */
  get isIdle(): boolean {
    return this.#reader.isIdle;
  }

  /** Closes the connection without any further callbacks to the owner. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#reader.stop();
    this.#dialTimer?.cancel();
    this.#socket?.destroy();
  }

  /** Closes the connection and reports `reason` to the owner. */
  fail(reason: string): void {
    this.#lost(reason);
  }

  #dial(): Socket {
    const { target, isTls } = this.url;
    const { localAddress } = this.#context;
    const onread = chunksTo((chunk) => this.#received(chunk));
    // Each connection tries only one address. The next connection tries the next address.
    const way =
      "socketPath" in target
        ? { path: target.socketPath, onread }
        : {
            ...target,
            lookup: this.#context.names.lookup,
            autoSelectFamily: false,
            onread,
            ...(localAddress === null ? {} : { localAddress }),
          };
    const onOpened = (): void => this.#opened();
    if (!isTls) return connectTcp({ ...way, noDelay: true }, onOpened);
    if (this.#context.tls === null) throw new Error("no TLS is configured for peers");
    return connectTls(way, this.#context.tls(), onOpened);
  }

  /** Sets the timeout for the next step of connection setup. */
  #limit(delayMs: number, reason: string): void {
    if (this.#isClosed) return;
    this.#dialTimer?.cancel();
    this.#dialTimer = this.#context.timers.after(delayMs, () => this.#lost(reason));
  }

  #opened(): void {
    if (this.#isClosed) return;
    this.#dialTimer?.cancel();
    this.#isOpened = true;
    this.lastReadMs = this.#context.clock.monotonicMs();
    const { target } = this.url;
    const address = this.#socket!.remoteAddress;
    if ("host" in target && address !== undefined) this.#context.names.worked(target.host, address);
    this.#owner.opened();
  }

  #received(chunk: Uint8Array): void {
    if (this.#isClosed) return;
    this.lastReadMs = this.#context.clock.monotonicMs();
    let failure: string | null = null;
    try {
      this.#reader.feed(chunk);
    } catch (error) {
      failure = messageOf(error);
    }
    // Data that preceded the malformed bytes is still valid.
    this.#owner.chunkRead();
    if (failure !== null) this.#lost(failure);
  }

  #ended(): void {
    if (this.#isClosed) return;
    this.#reader.finish();
    this.#lost("EOF");
  }

  #lost(reason: string): void {
    if (this.#isClosed) return;
    const { target } = this.url;
    if (!this.#isOpened && "host" in target) this.#context.names.failed(target.host);
    this.close();
    this.#owner.closed(reason);
  }
}
