/**
 * What the main thread and an I/O thread exchange. Each direction has a ring for frequent records and
 * a port for structured messages. A `Message` record announces each message, so both keep one order.
 */

import type { SecureContextOptions } from "node:tls";
import type { MessagePort } from "node:worker_threads";
import type { PeerCopies } from "@kvorum/net";

export const ToThread = {
  Message: 1,
  /** Plaintext to send. The next write follows only after `Written`. */
  Write: 2,
  Pause: 3,
  Resume: 4,
  /** The main thread has processed another `INPUT_STEP_BYTES` of input. */
  Consumed: 5,
  /** Completes a TLS handshake whose certificate was not rejected. */
  Proceed: 6,
  /** Sends the TLS alert whose number is the record's only byte. */
  Alert: 7,
  End: 8,
  Destroy: 9,
} as const;

export const ToMain = {
  Message: 1,
  Input: 2,
  /** The kernel has accepted the whole write. */
  Written: 3,
  /** The response to a ClientHello has been computed, or the connection has failed before that. */
  HelloHandled: 4,
  /** The client has half-closed the connection. */
  Ended: 5,
  /** The descriptor is closed. The bytes are the error message, if any. Always the last record. */
  Closed: 6,
} as const;

/** The largest `Input` record. */
export const INPUT_STEP_BYTES = 64 << 10;
/** A thread stops reading from a socket while this much of its input has not been processed. */
export const INPUT_WINDOW_BYTES = 2 * INPUT_STEP_BYTES;
/** The largest `Write` record. */
export const MAX_WRITE_BYTES = 512 << 10;

export interface ThreadData {
  readonly toThread: SharedArrayBuffer;
  readonly toMain: SharedArrayBuffer;
  readonly messages: MessagePort;
}

/** Hands over a connection. The thread owns the descriptor from then on. */
export interface OpenMessage {
  readonly descriptor: number;
  /** Null for a plaintext connection. */
  readonly tls: {
    /** The bytes that the main thread has read. */
    readonly hello: Uint8Array;
    readonly requestsCertificate: boolean;
    /** Null if it has not changed since the last message to this thread. */
    readonly context: SecureContextOptions | null;
  } | null;
}

/** The outcome of a TLS handshake. */
export type HandshakeMessage =
  | { readonly error: string; readonly serverName: string }
  | (PeerCopies & { readonly serverName: string; readonly version: string | null });
