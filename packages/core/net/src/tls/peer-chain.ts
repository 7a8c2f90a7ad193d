/** Reads and verifies the certificates that the remote side of a connection presented. */

import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { type Certificate, parseCertificate } from "../x509/certificate.ts";
import { CertificateError } from "../x509/certificate-error.ts";
import { type Chain, type VerifyOptions, verifyChain } from "../x509/verify.ts";

/**
 * In some versions of Node, `getPeerX509Certificate` leaks the intermediates that it returns. There,
 * it is no longer called once it has returned this many bytes, so that unauthenticated clients
 * cannot exhaust the memory.
 */
const MAX_LEAKED_BYTES = 4 << 20;

export type PeerSocket = Pick<TLSSocket, "getPeerCertificate" | "getPeerX509Certificate">;

/** Holds the state of the workaround for the leak. A process needs only one. */
export class PeerVerifier {
  /** Called once, when the leak has exceeded its budget. */
  onBudgetExhausted: () => void = () => {};
  readonly #maxLeakedBytes: number;
  /** Null until a peer has presented intermediates, because a lone leaf shows nothing. */
  #isLeaking: boolean | null = null;
  #leakedBytes = 0;
  /** All intermediates of chains that were accepted with them, by the last one that Node linked. */
  readonly #completions = new Map<string, readonly Certificate[]>();

  constructor(maxLeakedBytes = MAX_LEAKED_BYTES) {
    this.#maxLeakedBytes = maxLeakedBytes;
  }

  /** See `verifyPeer`. */
  verify(socket: PeerSocket, options: VerifyOptions): Chain | null {
    const linked = peerChain(socket.getPeerCertificate(true));
    if (linked === null) return null;
    const error = failureOf(linked, options);
    if (error === null) return linked;
    const presented = this.#isLeaking ? null : presentedCertificates(socket);
    if (presented !== null) {
      if (presented.length <= 1) throw error;
      // A version that leaks the intermediates also removes them from the connection.
      this.#isLeaking ??= !socket.getPeerX509Certificate()?.issuerCertificate;
      if (!this.#isLeaking) {
        if (presented.every((der) => linked.some(({ raw }) => raw.equals(der)))) throw error;
        const chain = chainOf(linked[0], presented);
        verifyChain(chain, options);
        return chain;
      }
    }
    const read = (): Buffer[] => presented ?? presentedCertificates(socket);
    const chain = this.#verifyWithinBudget(linked, read, options);
    if (chain === null) throw error;
    return chain;
  }

  /** Returns null if there is no other chain than `linked` to try. @throws CertificateError */
  #verifyWithinBudget(linked: Chain, read: () => Buffer[], options: VerifyOptions): Chain | null {
    // Most rejected peers have no linked intermediate, and would soon exhaust the budget.
    if (linked.length === 1) return null;
    const [leaf] = linked;
    const key = linked.at(-1)!.raw.toString("latin1");
    const cached: Chain = [leaf, ...(this.#completions.get(key) ?? [])];
    if (cached.length > 1 && failureOf(cached, options) === null) return cached;
    if (this.#leakedBytes > this.#maxLeakedBytes) return null;
    const presented = read();
    for (const der of presented) this.#leakedBytes += der.length;
    if (this.#leakedBytes > this.#maxLeakedBytes) this.onBudgetExhausted();
    const chain = chainOf(leaf, presented);
    if (chain.length <= linked.length) return null;
    verifyChain(chain, options);
    this.#completions.set(key, chain.slice(1));
    return chain;
  }
}

const verifier = new PeerVerifier();

/**
 * Verifies the certificates that the remote side presented, in any order, and returns them. Returns
 * null if it presented none.
 * @throws CertificateError
 */
export function verifyPeer(socket: TLSSocket, options: VerifyOptions): Chain | null {
  return verifier.verify(socket, options);
}

/** Sets the process's only listener for `PeerVerifier.onBudgetExhausted`. */
export function onChainBudgetExhausted(listener: () => void): void {
  verifier.onBudgetExhausted = listener;
}

function chainOf(leaf: Certificate, presented: readonly Buffer[]): Chain {
  const others = presented.filter((der) => !der.equals(leaf.raw));
  return [leaf, ...others.map((der) => parseCertificate(der))];
}

function failureOf(chain: Chain, options: VerifyOptions): CertificateError | null {
  try {
    verifyChain(chain, options);
    return null;
  } catch (error) {
    if (error instanceof CertificateError) return error;
    throw error;
  }
}

function presentedCertificates(socket: PeerSocket): Buffer[] {
  const presented: Buffer[] = [];
  for (let link = socket.getPeerX509Certificate(); link; link = link.issuerCertificate) {
    presented.push(link.raw);
  }
  return presented;
}

/**
 * Parses the result of `getPeerCertificate(true)`. Returns null if no certificate was presented.
 *
 * Node links only one issuer to each certificate: the first whose name and key identifier match.
 * Node also stops when that issuer is the last of the remaining certificates.
 * @throws CertificateError
 */
export function peerChain(peer: Partial<DetailedPeerCertificate> | null): Chain | null {
  const chain: Certificate[] = [];
  // A self-signed certificate is its own `issuerCertificate`.
  const seen = new Set<unknown>();
  for (let link = peer; link?.raw !== undefined && !seen.has(link); ) {
    seen.add(link);
    chain.push(parseCertificate(Buffer.from(link.raw)));
    link = link.issuerCertificate ?? null;
  }
  const [leaf, ...others] = chain;
  return leaf === undefined ? null : [leaf, ...others];
}

/**
 * Runs `verify`. If it throws a CertificateError, adds the prefix that Go's crypto/tls uses to the
 * error message.
 */
export function withTlsPrefix<T>(verify: () => T): T {
  try {
    return verify();
  } catch (cause) {
    if (!(cause instanceof CertificateError)) throw cause;
    const message = `tls: failed to verify certificate: ${cause.message}`;
    throw new CertificateError(message, cause.code, { cause });
  }
}
