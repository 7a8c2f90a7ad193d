/**
 * The listener interface of a proxy. The caller supplies the implementation, so that proxies and
 * members share one listener and TLS implementation.
 */

import type { Server as HttpServer } from "node:http";
import type { Http2Server } from "@kvorum/http2";
import type { Logger, MetricsRegistry } from "@kvorum/telemetry";

/** TLS settings for client connections, as given by the flags. */
export interface ListenTls {
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  readonly crlFile: string;
  readonly autoTls: boolean;
  readonly selfSignedCertValidityYears: number;
  readonly cipherSuites: readonly string[];
  readonly minVersion: "TLS1.2" | "TLS1.3";
  /** Null for the highest supported version. */
  readonly maxVersion: "TLS1.2" | "TLS1.3" | null;
  /** The directory in which a self-signed certificate is stored. */
  readonly dataDir: string;
}

/** The expiry times of a listener's certificates, and of any added files. */
export interface CertificateExpiries {
  addFile(flag: string, path: string): void;
  registerMetric(registry: MetricsRegistry): void;
}

export interface ProxyListener {
  readonly port: number;
  readonly expiries: CertificateExpiries;
  /** Starts serving. Connections wait until this is called. */
  serve(servers: { readonly http2: Http2Server | null; readonly http: HttpServer | null }): void;
  close(): Promise<void>;
}

/** @throws the system error, or an error that names the unusable file. */
export type Listen = (options: {
  /** `host:port` */
  readonly address: string;
  /** Null for plaintext. */
  readonly tls: ListenTls | null;
  readonly log: Logger;
}) => Promise<ProxyListener>;
