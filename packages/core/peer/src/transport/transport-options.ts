/**
 * The options of `HttpTransport`: the member's identity, clock and timers, and interfaces for TLS,
 * logging and metrics. The interfaces are structural, so the server's logger and metrics do not
 * depend on this package.
 */

import type { Clock, Timers } from "@kvorum/base";
import type { CachingResolver, TlsSettings } from "@kvorum/net";
import type { TransportLimits } from "../limits.ts";
import type { PeerReceiver } from "../transport-port.ts";

/**
 * Returns the TLS options for a new outgoing connection. It is called for each connection, so that
 * certificates can be reloaded. The transport adds the host, port and server name. Like a Go
 * member, the transport offers no ALPN protocols unless these options list some. An exception fails
 * only that connection attempt.
 */
export type PeerTlsOptions = () => TlsSettings;

export type PeerLogFields = {
  readonly [name: string]: string | number | boolean | readonly string[] | null;
};

/**
 * Logs a constant message with fields. If Go etcd has an equivalent log line, the message and field
 * names match that line.
 */
export interface PeerLogger {
  debug(message: string, fields: PeerLogFields): void;
  info(message: string, fields: PeerLogFields): void;
  warn(message: string, fields: PeerLogFields): void;
  error(message: string, fields: PeerLogFields): void;
}

/**
 * Receives events for the `etcd_network_*` metrics. Events are not reported per message, but at
 * most once per peer and channel in each event-loop iteration. The methods must not throw.
 */
export interface PeerObserver {
  /**
   * Updates `etcd_network_active_peers`. Each call with `isActive` false also counts as a
   * disconnection.
   */
  activeChanged(id: bigint, isActive: boolean): void;
  sentBytes(id: bigint, bytes: number): void;
  /** Link heartbeats on message streams are counted under ID 0, as in etcd. */
  receivedBytes(id: bigint, bytes: number): void;
  /** Reports messages that were dropped or lost in transit. */
  sendFailed(id: bigint, messagesCount: number): void;
  /**
   * Reports a receive failure. `from` is a hexadecimal member ID for streams. For POSTs it is
   * host:port, or `other` once there have been too many distinct addresses.
   */
  receiveFailed(from: string): void;
  /**
   * Reports the smoothed round-trip time. Called twice per peer and interval, once for each kind of
   * connection.
   */
  roundTrip(id: bigint, seconds: number): void;
  snapshotSendStarted(id: bigint): void;
  snapshotSendEnded(id: bigint, outcome: "success" | "failure", seconds: number): void;
  /**
   * `from` is a hexadecimal member ID, or `UNKNOWN_SNAPSHOT_SENDER` if the request is unreadable or
   * the sender is unknown. Start and end calls are always paired.
   */
  snapshotReceiveStarted(from: string): void;
  snapshotReceiveEnded(from: string, outcome: "success" | "failure", seconds: number): void;
}

export interface HttpTransportOptions {
  readonly localId: bigint;
  readonly clusterId: bigint;
  /**
   * This member's advertised peer URLs. Peers that do not know this member yet send their responses
   * to these URLs.
   */
  readonly peerUrls: readonly string[];
  /** Maps the stored peer URLs of a member to the URLs to dial. */
  readonly route?: (stored: readonly string[]) => readonly string[];
  /** Full semver, such as "3.7.1". */
  readonly serverVersion: string;
  /** The lowest cluster version that this server supports. Defaults to "3.0.0". */
  readonly minClusterVersion?: string;
  /** A database format that this member accepts in addition to bbolt, or null for none. */
  readonly snapshotFormat?: string | null;
  readonly receiver: PeerReceiver;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Added to the dial timeout. */
  readonly electionTimeoutMs: number;
  /** TLS options for https and unixs URLs. If null, dialing such a URL fails. */
  readonly tls: PeerTlsOptions | null;
  /** The source address for peer connections. If null (the default), the OS chooses. */
  readonly localAddress?: string | null;
  /** Resolves peer host names. Defaults to the system resolver. */
  readonly names?: CachingResolver;
  readonly logger: PeerLogger;
  readonly observer?: PeerObserver | null;
  readonly limits?: Partial<TransportLimits>;
}
