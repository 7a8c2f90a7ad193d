/**
 * Adapts a plain HTTP/2 request to HttpExchange, so that the client router can serve clients that
 * negotiated HTTP/2 through ALPN.
 */

import type { HttpCall } from "@kvorum/http2";
import type { BodyReader, HttpExchange } from "./exchange.ts";

export class Http2Exchange implements HttpExchange {
  readonly via = "http";
  readonly mayHaveLeft = false;
  readonly isConversation = false;
  /** In HTTP/2, a half-close only marks the end of the request. */
  respondsAfterHalfClose = true;
  hasBegun = false;
  readonly isSecure: boolean;
  readonly #call: HttpCall;
  readonly #headers: (readonly [string, string])[] = [];
  #writtenBytes = 0;
  /** Callbacks to run when the client disconnects. */
  readonly #watchers: (() => void)[] = [];

  constructor(call: HttpCall) {
    this.#call = call;
    this.isSecure = call.scheme === "https";
    call.onCancel(() => {
      for (const watcher of this.#watchers.splice(0)) watcher();
    });
  }

  get method(): string {
    return this.#call.method;
  }

  get target(): string {
    return this.#call.path;
  }

  get headers(): readonly (readonly [string, string])[] {
    return [["host", this.#call.authority], ...this.#call.headers];
  }

  /**
   * The client's address. As with HTTP/1.1, the port is omitted, so that all connections from one
   * client are accounted together.
   */
  get remoteAddress(): string {
    const { address } = this.#call.peer;
    const [, ipv6, host] = /^(?:\[(.*)\]|([^:]*)):\d+$/.exec(address) ?? [];
    return ipv6 ?? host ?? address;
  }

  get connection(): object {
    return this.#call.peer;
  }

  get tlsCommonName(): string | null {
    // HTTP handlers need only the common name, so a certificate with an empty one is treated as
    // absent.
    return this.#call.peer.tlsCommonName || null;
  }

  get bufferedBytes(): number {
    return this.#call.bufferedBytes;
  }

  get takenBytes(): number {
    return this.#writtenBytes - this.#call.bufferedBytes;
  }

  get outputDescriptor(): number {
    return this.#call.outputDescriptor;
  }

  header(name: string): string | undefined {
    return name === "host" ? this.#call.authority : this.#call.header(name);
  }

  setHeader(name: string, value: string): void {
    const key = name.toLowerCase();
    // HTTP/2 forbids connection-specific headers.
    if (this.hasBegun || key === "connection" || key === "transfer-encoding") return;
    this.#headers.push([key, value]);
  }

  respond(status: number, body: string | Uint8Array): void {
    const bytes = typeof body === "string" ? Buffer.from(body, "utf8") : body;
    const isSized = this.#headers.some(([name]) => name === "content-length");
    if (!isSized) this.#headers.push(["content-length", String(bytes.length)]);
    this.hasBegun = true;
    this.#call.respond(status, this.#headers, bytes);
  }

  begin(status: number): void {
    if (this.hasBegun) return;
    this.hasBegun = true;
    this.#call.writeHead(status, this.#headers);
  }

  write(data: string | Uint8Array): boolean {
    if (!this.#call.isOpen) return true;
    const bytes = typeof data === "string" ? Buffer.from(data, "utf8") : data;
    this.#writtenBytes += bytes.length;
    return this.#call.write(bytes);
  }

  onDrain(callback: () => void): void {
    this.#call.onDrain(callback);
  }

  end(): void {
    this.#call.end();
  }

  /** Resets only this stream. Other streams on the connection are unaffected. */
  destroy(): void {
    this.#call.reset();
  }

  onGone(callback: () => void): void {
    if (this.#call.isOpen) this.#watchers.push(callback);
    else this.#call.onCancel(callback);
  }

  readBody(reader: BodyReader): void {
    this.#call.readBody(reader);
  }

  pauseBody(): void {
    this.#call.pauseBody();
  }

  resumeBody(): void {
    this.#call.resumeBody();
  }
}
