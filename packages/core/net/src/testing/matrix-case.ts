/** The type of a case in the certificate matrix, and the base certificates for the cases. */

import {
  alternativeNames,
  basicConstraints,
  buildCertificate,
  type CertificateSpec,
  type TestCertificate,
} from "./certificate-builder.ts";

/** The role of the remote side, as seen by the program under test. */
export type RemoteRole = "client" | "peer" | "server";

export interface PemPair {
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
}

export interface CaseFiles {
  /** The CA file of the program under test. */
  readonly ca: string | Buffer;
  /**
   * The certificate and key files of the program under test. The remote side verifies them against
   * `probeCa`.
   */
  readonly local?: PemPair;
  /** The certificate and key that the remote side presents. */
  readonly remote: PemPair;
  /** The serial numbers in a listener's CRL. */
  readonly revoked?: readonly string[];
}

export interface MatrixCase {
  readonly name: string;
  /** The roles in which Go etcd 3.7 accepts the remote side. */
  readonly accepted: readonly RemoteRole[];
  /** The roles that Debian's etcd 3.4 (Go 1.19) accepts, if different from `accepted`. */
  readonly acceptedBy34?: readonly RemoteRole[];
  /** The roles that Kvorum accepts, if docs/compatibility.md lists a difference. */
  readonly acceptedByKvorum?: readonly RemoteRole[];
  /** Set if the encoding is invalid in a file, but the client library converts it. */
  readonly isConvertedByLibrary?: true;
  /** The host that dialers use; 127.0.0.1 by default. */
  readonly host?: "localhost";
  /**
   * Builds the case's files. Certificate names are unique per case, so that the CA files of several
   * cases can be concatenated.
   */
  build(pki: Pki): CaseFiles;
}

export const ALL: readonly RemoteRole[] = ["client", "peer", "server"];
export const NONE: readonly RemoteRole[] = [];

export const LOOPBACK = alternativeNames("IP:127.0.0.1");

type Overrides = Partial<CertificateSpec>;

/** Issues certificates that are valid unless overridden. */
export class Pki {
  readonly #suffix: string;

  constructor(suffix: string) {
    this.#suffix = suffix;
  }

  root(overrides: Overrides = {}, ...extra: readonly Buffer[]): TestCertificate {
    const extensions = [basicConstraints(true), ...extra];
    return buildCertificate({ commonName: `root ${this.#suffix}`, extensions, ...overrides });
  }

  intermediate(
    issuer: TestCertificate,
    overrides: Overrides = {},
    ...extra: readonly Buffer[]
  ): TestCertificate {
    const commonName = `under ${issuer.commonName}`;
    return this.root({ commonName, issuer, ...overrides }, ...extra);
  }

  leaf(
    issuer: TestCertificate,
    overrides: Overrides = {},
    ...extra: readonly Buffer[]
  ): TestCertificate {
    const extensions = [LOOPBACK, ...extra];
    return buildCertificate({ commonName: "leaf", issuer, extensions, ...overrides });
  }
}

export function pems(certificates: readonly TestCertificate[]): string {
  return certificates.map(({ pem }) => pem).join("");
}

export function pairOf(leaf: TestCertificate, ...others: readonly TestCertificate[]): PemPair {
  return { cert: pems([leaf, ...others]), key: leaf.key };
}

const probePki = new Pki("of the probes");
/** The CA that the remote side trusts. `localIssuer` is its intermediate. */
export const probeCa = probePki.root();
export const localIssuer = probePki.intermediate(probeCa);

/** A certificate for the program under test. */
export function localLeaf(overrides: Overrides = {}): TestCertificate {
  return probePki.leaf(localIssuer, overrides);
}

export const defaultLocalPair = pairOf(localLeaf(), localIssuer);
