/**
 * Short HTTP requests to peer URLs, over pooled connections (docs/spec/peer-protocol.md 11 and 13).
 * A Go member closes a connection that has been idle for about 5 s. The close can race with a new
 * request, so only idempotent requests use the pool.
 */

import { messageOf } from "@kvorum/base";
import { type CachingResolver, HttpClient, type HttpResponse, type TlsSettings } from "@kvorum/net";
import { PeerRequestError } from "../requests-port.ts";
import {
  MAX_CONNECTIONS_PER_ADDRESS,
  MAX_IDLE_CONNECTIONS_PER_ADDRESS,
  MAX_RESPONSE_BYTES,
} from "./limits.ts";

/**
 * Returns the TLS settings. Called for each new connection, so that renewed certificate files are
 * used. May throw.
 */
export type TlsForConnection = () => TlsSettings;

export interface PeerRequest {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The request body. It is sent even if the method is GET. */
  readonly body: Uint8Array | null;
  readonly isIdempotent: boolean;
  /** The limit on the response body, if it is lower than the default. */
  readonly maxBodyBytes?: number;
}

export class PeerConnections {
  readonly #client: HttpClient;

  /** @param names - the host name resolver, or null to use Node's resolver */
  constructor(
    tls: TlsForConnection | null,
    names: CachingResolver | null,
    localAddress: string | null = null,
  ) {
    const pool = {
      maxSockets: MAX_CONNECTIONS_PER_ADDRESS,
      maxFreeSockets: MAX_IDLE_CONNECTIONS_PER_ADDRESS,
    };
    this.#client = new HttpClient({ tls, lookup: names?.lookup, localAddress, pool });
  }

  /**
   * Sends a request. On failure, rejects with PeerRequestError. If the signal aborted the request,
   * the error includes the abort reason.
   */
  async send(url: string, request: PeerRequest, signal: AbortSignal): Promise<HttpResponse> {
    try {
      return await this.#client.send(url, { maxBodyBytes: MAX_RESPONSE_BYTES, ...request, signal });
    } catch (error) {
      const cause: unknown = signal.aborted ? signal.reason : error;
      throw new PeerRequestError(`${request.method} ${url}${request.path}: ${messageOf(cause)}`);
    }
  }

  close(): void {
    this.#client.close();
  }
}
