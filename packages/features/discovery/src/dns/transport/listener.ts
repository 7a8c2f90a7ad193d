/** What the UDP and TCP listeners have in common. */

export interface ListenerOptions {
  /** An IP address. */
  readonly host: string;
  readonly port: number;
  /** Returns the response to a message, or null if no response should be sent. Must not throw. */
  readonly respond: (message: Buffer, clientAddress: string) => Buffer | null;
  /** Called for each message that gets no response. */
  readonly onDropped: () => void;
}

export interface Listener {
  /** The bound port. */
  readonly port: number;
  close(): Promise<void>;
}
