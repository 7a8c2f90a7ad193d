/**
 * Configures OpenSSL to run only the handshake, which proves that the remote side has the private
 * key of its certificate. `verifyChain` makes every decision about the certificate itself.
 */

import { DEFAULT_CIPHERS, type SecureContextOptions, type SecureVersion } from "node:tls";
import { encodeDer, Tag } from "../x509/der.ts";
import type { TrustStore } from "../x509/trust-store.ts";
import { localChain } from "./local-chain.ts";
import { CERTIFICATE, encodePem } from "./pem.ts";

export interface TlsProtocol {
  /** An OpenSSL cipher list. */
  readonly ciphers: string;
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion;
}

/** The handshake signatures that Go allows. */
const SIGNATURE_SCHEMES = [
  "ecdsa_secp256r1_sha256",
  "ecdsa_secp384r1_sha384",
  "ecdsa_secp521r1_sha512",
  "ed25519",
  "rsa_pss_rsae_sha256",
  "rsa_pss_rsae_sha384",
  "rsa_pss_rsae_sha512",
  "rsa_pkcs1_sha256",
  "rsa_pkcs1_sha384",
  "rsa_pkcs1_sha512",
].join(":");

/**
 * @param options - `acceptedCas` lists the CAs that a listener names in its certificate request. A
 *   client with several certificates uses this list to choose a certificate. `ca` only supplies
 *   the intermediates that `cert` lacks.
 */
export function secureContextOptions(options: {
  readonly ca?: string | Uint8Array;
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  readonly protocol?: TlsProtocol;
  readonly acceptedCas?: TrustStore;
}): SecureContextOptions {
  const { ca, cert, key, protocol, acceptedCas } = options;
  return {
    minVersion: "TLSv1.2",
    ...protocol,
    ...(cert === undefined ? {} : { cert: localChain(cert, ca) }),
    ...(key === undefined ? {} : { key: Buffer.from(key) }),
    // Use security level 0, because higher levels reject certificates that Go accepts, and the
    // default level differs between Node versions. The other restrictions that the higher levels
    // impose are configured explicitly.
    ciphers: `${protocol?.ciphers ?? DEFAULT_CIPHERS}:!kDHE:@SECLEVEL=0`,
    sigalgs: SIGNATURE_SCHEMES,
    // Even an empty list keeps Node from loading its built-in CAs.
    ca: acceptedCas?.subjects.map(placeholderCa) ?? [],
  };
}

/**
 * Builds a placeholder certificate with a CA's name and an X25519 key. Such a key cannot sign, so
 * the placeholder is never an issuer.
 *
 * Node sets the CA names in a certificate request only through `ca`. If `ca` held the real
 * certificates, OpenSSL would verify every chain a second time. `getPeerCertificate` would also mix
 * them with the certificates that the client sent, and would loop forever on two CAs that have
 * cross-signed each other.
 */
function placeholderCa(subject: string): string {
  const hex = (text: string): Buffer => Buffer.from(text, "hex");
  const algorithm = (oid: string): Buffer => encodeDer(Tag.Sequence, encodeDer(Tag.Oid, hex(oid)));
  const [x25519, ed25519] = [algorithm("2b656e"), algorithm("2b6570")];
  const zeroBits = (bytes: number): Buffer => encodeDer(Tag.BitString, Buffer.alloc(1 + bytes));
  const epoch = encodeDer(Tag.UtcTime, Buffer.from("700101000000Z"));
  const fields = encodeDer(
    Tag.Sequence,
    encodeDer(Tag.Integer, hex("01")),
    ed25519,
    hex(subject),
    encodeDer(Tag.Sequence, epoch, epoch),
    hex(subject),
    encodeDer(Tag.Sequence, x25519, zeroBits(32)),
  );
  return encodePem(CERTIFICATE, encodeDer(Tag.Sequence, fields, ed25519, zeroBits(64)));
}
