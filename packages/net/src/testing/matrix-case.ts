/** The shape of a case in the certificate matrix, and the certificates that cases start from. */

import {
  alternativeNames,
  basicConstraints,
  buildCertificate,
  type CertificateSpec,
  type TestCertificate,
} from "./certificate-builder.ts";

/** What the remote side is to the program under test. */
export type RemoteRole = "client" | "peer" | "server";

export interface PemPair {
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
}

export interface CaseFiles {
  /** The CA file of the program under test. */
  readonly ca: string | Buffer;
  /** Its own certificate and key files. The remote side verifies them against `probeCa`. */
  readonly local?: PemPair;
  /** What the remote side presents. */
  readonly remote: PemPair;
  /** The serial numbers in a listener's CRL. */
  readonly revoked?: readonly string[];
}

export interface MatrixCase {
  readonly name: string;
  /** The roles in which Go etcd 3.7 accepts the remote side. */
  readonly accepted: readonly RemoteRole[];
  /** The same for Debian's etcd 3.4 (Go 1.19), if it differs. */
  readonly acceptedBy34?: readonly RemoteRole[];
  /** The same for Kvorum, if docs/compatibility.md lists a difference. */
  readonly acceptedByKvorum?: readonly RemoteRole[];
  /** The client library converts this encoding, which is an error in a file. */
  readonly isConvertedByLibrary?: true;
  /** The host that dialers use; 127.0.0.1 by default. */
  readonly host?: "localhost";
  /** Names are unique to a case, so that the CA files of several cases can be concatenated. */
  build(pki: Pki): CaseFiles;
}

export const ALL: readonly RemoteRole[] = ["client", "peer", "server"];
export const NONE: readonly RemoteRole[] = [];

export const LOOPBACK = alternativeNames("IP:127.0.0.1");

type Overrides = Partial<CertificateSpec>;

/** Issues valid certificates, unless overrides say otherwise. */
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
/** The CA that the remote side trusts, and an intermediate of it. */
export const probeCa = probePki.root();
export const localIssuer = probePki.intermediate(probeCa);

/** A certificate for the program under test. */
export function localLeaf(overrides: Overrides = {}): TestCertificate {
  return probePki.leaf(localIssuer, overrides);
}

export const defaultLocalPair = pairOf(localLeaf(), localIssuer);
