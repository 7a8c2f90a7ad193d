/**
 * Certificate path validation with the rules of Go's crypto/x509, which etcd uses.
 *
 * Unlike OpenSSL, Go treats every trusted certificate as an anchor, and tries every issuer whose
 * name matches, regardless of its key identifier. Go also ignores the leaf's key usage bits and
 * Netscape type. Go is stricter than OpenSSL about SHA-1, name encodings and the common name.
 */

import { quoteText } from "@kvorum/base";
import type { Certificate } from "./certificate.ts";
import { CertificateError } from "./certificate-error.ts";
import { KeyUsage } from "./extensions.ts";
import { nameConstraintViolation } from "./name-constraints.ts";
import { hasValidPolicies } from "./policies.ts";
import type { TrustStore } from "./trust-store.ts";
import { VerifiedSignatures } from "./verified-signatures.ts";

export interface VerifyOptions {
  readonly trusted: TrustStore;
  /** The role of the certificate's owner in the handshake. */
  readonly role: "client" | "server";
  readonly nowMs: number;
}

/** A leaf, followed by other certificates. */
export type Chain = readonly [Certificate, ...Certificate[]];

const EXTENDED_KEY_USAGE = { server: "2b06010505070301", client: "2b06010505070302" } as const;
const ANY_EXTENDED_KEY_USAGE = "551d2500";
/** Bounds the search, because the remote side chooses the intermediates. Go has the same limit. */
const MAX_ISSUER_CANDIDATES = 100;
const UNKNOWN_CA = "x509: certificate signed by unknown authority";

const verified = new VerifiedSignatures();

/**
 * Checks that some path leads from the leaf to a trusted certificate. Host names are not checked.
 * @param presented - the leaf, then possible intermediates in any order
 * @throws CertificateError
 */
export function verifyChain(presented: Chain, options: VerifyOptions): void {
  const [leaf] = presented;
  if (leaf.publicKey.problem !== null) throw new CertificateError(leaf.publicKey.problem);
  const invalid = validityError(leaf, options.nowMs);
  if (invalid !== null) throw invalid;
  let linkFailure: CertificateError | null = null;
  let pathFailure: CertificateError | null = null;
  for (const path of candidatePaths(presented, options.trusted)) {
    const broken = linkError(path, options.nowMs);
    const error = broken ?? pathError(path, options.role);
    if (error === null) {
      verified.addPath(path);
      return;
    }
    if (broken === null) pathFailure ??= error;
    else linkFailure ??= error;
  }
  throw (
    pathFailure ??
    linkFailure ??
    new CertificateError(UNKNOWN_CA, "UNABLE_TO_VERIFY_LEAF_SIGNATURE")
  );
}

/** Yields each candidate path from the leaf to a trust anchor. Issuers are matched by name only. */
function* candidatePaths([leaf, ...intermediates]: Chain, trusted: TrustStore): Generator<Chain> {
  let budget = MAX_ISSUER_CANDIDATES;
  function* extend(path: Chain): Generator<Chain> {
    const { issuer } = path.at(-1)!;
    const isCandidate = (candidate: Certificate): boolean =>
      candidate.subject === issuer &&
      budget-- > 0 &&
      !path.some((member) => isSameEntity(member, candidate));
    for (const anchor of trusted.withSubject(issuer)) {
      if (isCandidate(anchor)) yield [...path, anchor];
    }
    for (const intermediate of intermediates) {
      if (isCandidate(intermediate)) yield* extend([...path, intermediate]);
    }
  }
  if (trusted.has(leaf)) yield [leaf];
  else yield* extend([leaf]);
}

/** Detects loops among cross-signed CAs. */
function isSameEntity(a: Certificate, b: Certificate): boolean {
  return (
    a.subject === b.subject &&
    a.publicKey.raw.equals(b.publicKey.raw) &&
    a.extensions.rawAlternativeNames === b.extensions.rawAlternativeNames
  );
}

/** Checks each link from the anchor down, so that no untrusted key is ever used. */
function linkError(path: Chain, nowMs: number): CertificateError | null {
  for (let index = path.length - 1; index > 0; index--) {
    const issuer = path[index]!;
    const issued = path[index - 1]!;
    const problem =
      issuerProblem(path, index) ??
      (verified.has(issued, issuer) ? null : issuer.publicKey.signatureProblem(issued.signed)) ??
      validityError(issuer, nowMs)?.message;
    if (problem === undefined) continue;
    return new CertificateError(
      `${UNKNOWN_CA} (possibly because of ${quoteText(problem)} while trying to verify ` +
        `candidate authority certificate ${quoteText(issuer.commonName)})`,
      "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
    );
  }
  return null;
}

function issuerProblem(path: Chain, index: number): string | null {
  const { version, extensions } = path[index]!;
  const { basicConstraints, keyUsage } = extensions;
  // Certificates older than X.509 version 3 have no extensions. Such a certificate may be an issuer
  // only if it is the trust anchor.
  const isCa = basicConstraints?.isCa ?? (version < 3 && index === path.length - 1);
  if (!isCa || (keyUsage !== 0 && (keyUsage & KeyUsage.CertSign) === 0)) {
    return "x509: invalid signature: parent certificate cannot sign this kind of certificate";
  }
  const intermediatesBelow = index - 1;
  return intermediatesBelow > (basicConstraints?.maxPathLength ?? Infinity)
    ? "x509: too many intermediates for path length constraint"
    : null;
}

function validityError(certificate: Certificate, nowMs: number): CertificateError | null {
  const { extensions, notBeforeMs, notAfterMs } = certificate;
  if (extensions.hasUnhandledCritical) {
    return new CertificateError("x509: unhandled critical extension");
  }
  if (notBeforeMs <= nowMs && nowMs <= notAfterMs) return null;
  const isNotYetValid = nowMs < notBeforeMs;
  const bound = isNotYetValid
    ? `before ${formatTime(notBeforeMs)}`
    : `after ${formatTime(notAfterMs)}`;
  return new CertificateError(
    `x509: certificate has expired or is not yet valid: current time ${formatTime(nowMs)} is ${bound}`,
    isNotYetValid ? "CERT_NOT_YET_VALID" : "CERT_HAS_EXPIRED",
  );
}

function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+/, "");
}

/** Checks the constraints that span a whole path. */
function pathError(path: Chain, role: VerifyOptions["role"]): CertificateError | null {
  const allowsRole = ({ extensions: { extendedKeyUsages: usages } }: Certificate): boolean =>
    usages.length === 0 ||
    usages.includes(EXTENDED_KEY_USAGE[role]) ||
    usages.includes(ANY_EXTENDED_KEY_USAGE);
  if (!path.every(allowsRole)) {
    const message = "x509: certificate specifies an incompatible key usage";
    return new CertificateError(message, "INVALID_PURPOSE");
  }
  if (!hasValidPolicies(path)) {
    return new CertificateError("x509: no valid chains built: invalid policies");
  }
  const violation = nameConstraintViolation(path);
  if (violation === null) return null;
  return new CertificateError(
    `x509: a root or intermediate certificate is not authorized to sign for this name: ${violation}`,
  );
}
