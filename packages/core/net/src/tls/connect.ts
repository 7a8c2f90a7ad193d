/** Dials TLS connections. Every outgoing TLS connection in Kvorum is made here. */

import { isIP, type LookupFunction, type OnReadOpts, type Socket } from "node:net";
import {
  type ConnectionOptions,
  connect,
  createSecureContext,
  type DetailedPeerCertificate,
  type TLSSocket,
} from "node:tls";
import type { Certificate } from "../x509/certificate.ts";
import { CertificateError } from "../x509/certificate-error.ts";
import { hostMismatch, matchesHost } from "../x509/host-name.ts";
import { TrustStore } from "../x509/trust-store.ts";
import { type Chain, verifyChain } from "../x509/verify.ts";
import { rejectionAlerter, remoteAlertText } from "./alerts.ts";
import { secureContextOptions, type TlsProtocol } from "./context.ts";
import { peerChain, verifyPeer, withTlsPrefix } from "./peer-chain.ts";
import { pemCertificates } from "./pem.ts";

/**
 * TLS settings for outgoing connections. They are parsed on first use and cached by object
 * identity, so reuse one object for many connections.
 */
export interface TlsSettings {
  /** Trusted certificates as PEM. By default, the CAs that the runtime trusts. */
  readonly ca?: string | Uint8Array;
  /** The client's certificate chain and key as PEM. Set both or neither. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  /** The name that the server's certificate must cover. By default, the host that is dialed. */
  readonly serverName?: string;
  /** False accepts any certificate. */
  readonly isServerVerified?: boolean;
  readonly protocol?: TlsProtocol;
  /**
   * Replaces the host name check. Called after the chain is verified. The function must throw to
   * reject the certificate.
   */
  readonly checkIdentity?: (leaf: Certificate, host: string) => void;
  /** Called after every other check has passed. The function must throw to reject the chain. */
  readonly admit?: (socket: TLSSocket, chain: Chain) => void;
}

/**
 * The destination of a connection: a host and port, the path of a Unix socket, or an open socket
 * together with the name of its remote host.
 */
export interface TlsTarget {
  readonly host?: string;
  readonly port?: number;
  readonly path?: string;
  readonly socket?: Socket;
  readonly lookup?: LookupFunction;
  readonly localAddress?: string;
  readonly autoSelectFamily?: boolean;
  readonly onread?: OnReadOpts;
  readonly ALPNProtocols?: string[];
}

interface Prepared {
  readonly options: ConnectionOptions;
  /** The trusted CAs. Null if the runtime verifies the chain before Kvorum's checks run. */
  readonly trusted: TrustStore | null;
}

const prepared = new WeakMap<TlsSettings, Prepared>();

/**
 * Starts a connection and calls `onVerified` once the server's certificate is accepted. If the
 * certificate is rejected, the socket is destroyed with a CertificateError. Callers must wait for
 * `onVerified`, because the `secureConnect` event also fires for rejected certificates.
 * @throws if the certificate or key in `settings` is unusable
 */
export function connectTls(
  target: TlsTarget,
  settings: TlsSettings,
  onVerified: () => void,
): TLSSocket {
  const { options, trusted } = prepared.get(settings) ?? prepare(settings);
  const host = settings.serverName || (target.host ?? "localhost");
  const check = (verify: () => Chain | null): Error | undefined => {
    try {
      const chain = withTlsPrefix(() => required(verify()));
      (settings.checkIdentity ?? checkHost)(chain[0], host);
      settings.admit?.(socket, chain);
      return undefined;
    } catch (error) {
      return error as Error;
    }
  };
  const isVerified = settings.isServerVerified !== false;
  const socket: TLSSocket = connect({
    ...options,
    ...target,
    // Server Name Indication does not allow IP addresses.
    ...(isIP(host) === 0 ? { servername: host } : {}),
    rejectUnauthorized: isVerified && trusted === null,
    checkServerIdentity: (_, peer) =>
      isVerified && trusted === null ? check(() => reverify(peer)) : undefined,
  });
  socket.on("error", (error: Error) => {
    error.message = remoteAlertText(error) ?? error.message;
  });
  if (!isVerified || trusted === null) return socket.once("secureConnect", onVerified);
  const sendAlert = rejectionAlerter(socket);
  socket.once("secureConnect", () => {
    const error = check(() => verifyPeer(socket, { trusted, role: "server", nowMs: Date.now() }));
    if (error === undefined) onVerified();
    else {
      sendAlert();
      socket.destroy(error);
    }
  });
  return socket;
}

/** The default identity check. @throws CertificateError unless `leaf` covers `host` */
export function checkHost(leaf: Certificate, host: string): void {
  withTlsPrefix(() => {
    if (!matchesHost(leaf, host)) throw hostMismatch(leaf, host);
  });
}

function prepare(settings: TlsSettings): Prepared {
  const { ca, cert, key, isServerVerified } = settings;
  let result: Prepared;
  if (process.versions["bun"] !== undefined || process.versions["deno"] !== undefined) {
    // Bun and Deno do not use OpenSSL, and do not reliably expose the presented chain.
    const entries = Object.entries({ ca, cert, key }).filter(([, pem]) => pem !== undefined);
    const options = entries.map(([name, pem]) => [name, Buffer.from(pem!).toString()] as const);
    result = { options: Object.fromEntries(options), trusted: null };
  } else {
    // Only OpenSSL has access to the default CAs, which Node's command-line options may change.
    const usesDefaultCas = ca === undefined && isServerVerified !== false;
    const context = secureContextOptions(settings);
    result = {
      options: {
        secureContext: createSecureContext(
          usesDefaultCas ? { ...context, ca: undefined } : context,
        ),
      },
      trusted: usesDefaultCas ? null : new TrustStore(pemCertificates(ca ?? "")),
    };
  }
  prepared.set(settings, result);
  return result;
}

/** Applies Go's rules to a chain that the runtime has verified, and that ends with its anchor. */
function reverify(peer: Partial<DetailedPeerCertificate>): Chain | null {
  const chain = peerChain(peer);
  if (chain === null) return null;
  const trusted = new TrustStore([chain.at(-1)!.raw]);
  verifyChain(chain, { trusted, role: "server", nowMs: Date.now() });
  return chain;
}

function required(chain: Chain | null): Chain {
  if (chain === null) throw new CertificateError("the server presented no certificate");
  return chain;
}
