/** What the UDP and TCP listeners have in common. */

export type Protocol = "udp" | "tcp";

/** Null if no response should be sent. A promise is for a forwarded query, and must not reject. */
export type Response = Buffer | Promise<Buffer> | null;

export const LENGTH_BYTES = 2;

/** Adds the length prefix of DNS over TCP. */
export function frame(message: Buffer): Buffer {
  const framed = Buffer.allocUnsafe(LENGTH_BYTES + message.length);
  framed.set(message, framed.writeUInt16BE(message.length));
  return framed;
}

export interface ListenerOptions {
  /** An IP address. */
  readonly host: string;
  readonly port: number;
  /** Returns the response to a message. Must not throw. */
  readonly respond: (message: Buffer, clientAddress: string) => Response;
  /** Called for each message that gets no response. */
  readonly onDropped: () => void;
}

export interface Listener {
  /** The bound port. */
  readonly port: number;
  close(): Promise<void>;
}
