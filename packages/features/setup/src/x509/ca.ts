/** A CA that issues and renews certificates, and verifies each one as a member would. */

import "reflect-metadata";
import {
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  type webcrypto,
} from "node:crypto";
import { isIP } from "node:net";
import { quoteText } from "@kvorum/base";
import { invalidInput } from "@kvorum/command-kit";
import {
  type Certificate,
  CertificateError,
  DerValue,
  encodeDer,
  isIssuer,
  matchesHost,
  parseCertificate,
  Tag,
  TrustStore,
  verifyChain,
} from "@kvorum/net";
import * as x509 from "@peculiar/x509";
import { issuedAtMs, type Validity } from "./validity.ts";

export interface CertificateRequest {
  /** Stored as the organizational unit, which never authenticates a user. */
  readonly label: string;
  /** The etcd user that the certificate authenticates, or null. */
  readonly commonName: string | null;
  /** The addresses and DNS names of a server. If empty, only a client can use the certificate. */
  readonly hosts: readonly string[];
}

export interface Identity {
  readonly certificate: Certificate;
  readonly key: KeyObject;
}

type Role = "client" | "server";

export class Ca implements Identity {
  readonly certificate: Certificate;
  readonly key: KeyObject;
  /** The CA's certificate, followed by its direct and indirect issuers in `bundle`. */
  readonly chain: readonly Certificate[];

  constructor({ certificate, key }: Identity, bundle: readonly Certificate[] = []) {
    this.certificate = certificate;
    this.key = key;
    const chain = new Set([certificate]);
    for (const child of chain) {
      if (isSelfSigned(child)) continue;
      for (const parent of bundle) if (isIssuer(parent, child)) chain.add(parent);
    }
    this.chain = [...chain];
  }

  /** Creates a root CA that can sign only leaf certificates. */
  static async create(commonName: string, validity: Validity): Promise<Ca> {
    const key = generateKey();
    const publicKey = publicKeyOf(key);
    const subject = distinguishedName({ CN: commonName });
    const extensions = [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign,
        true,
      ),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ];
    const certificate = await sign({ subject, publicKey, extensions }, subject, key, validity);
    return new Ca({ certificate, key });
  }

  get isRoot(): boolean {
    return isSelfSigned(this.certificate);
  }

  /** Checks the issuer's name and the signature, but not the validity period. */
  hasIssued(certificate: Certificate): boolean {
    return isIssuer(this.certificate, certificate);
  }

  /** Generates a key and its certificate. */
  async issue(request: CertificateRequest, validity: Validity): Promise<Identity> {
    const { label, commonName, hosts } = request;
    const key = generateKey();
    const publicKey = publicKeyOf(key);
    const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
    const extensions: x509.Extension[] = [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      // A member is also a TLS client: of its peers, and of the cluster that it joins.
      new x509.ExtendedKeyUsageExtension(
        hosts.length > 0 ? [serverAuth, clientAuth] : [clientAuth],
      ),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ];
    if (hosts.length > 0)
      extensions.push(new x509.SubjectAlternativeNameExtension(generalNames(hosts)));
    const subject = distinguishedName(commonName === null ? { OU: label } : { CN: commonName });
    const certificate = await this.#sign({ subject, publicKey, extensions }, validity);
    this.#verify(certificate, [hosts.length > 0 ? "server" : "client"], validity);
    return { key, certificate };
  }

  /** Signs a certificate again, with the same key, subject and extensions, and any `newHosts`. */
  async renew(
    certificate: Certificate,
    validity: Validity,
    newHosts: readonly string[] = [],
  ): Promise<Certificate> {
    const { subjectName: subject, publicKey, extensions: previous } = decode(certificate);
    // The previous identifier can include the CA's serial number, which a renewal of the CA changes.
    const extensions = previous.filter(
      (extension) => !(extension instanceof x509.AuthorityKeyIdentifierExtension),
    );
    if (isCa(certificate) && certificate.extensions.basicConstraints === null) {
      extensions.push(new x509.BasicConstraintsExtension(true, undefined, true));
    }
    const missing = newHosts.filter((host) => !matchesHost(certificate, host));
    const renewed = await this.#sign(
      { subject, publicKey, extensions: withHosts(extensions, missing) },
      validity,
    );
    this.#verify(renewed, ["server", "client"], validity);
    return renewed;
  }

  /**
   * Fails unless a member that trusts only the top of `chain` accepts the certificate in one of the
   * roles. Each CA in the chain can restrict names, usages and the path length. An expired issuer is
   * omitted, because members may trust the CA below it, or a renewal that is not in the bundle.
   */
  #verify(certificate: Certificate, roles: readonly Role[], validity: Validity): void {
    const nowMs = issuedAtMs(validity);
    const { chain } = new Ca(
      this,
      this.chain.filter(({ notAfterMs }) => notAfterMs >= nowMs),
    );
    const tops = chain.filter(
      (ca) => isSelfSigned(ca) || !chain.some((other) => isIssuer(other, ca)),
    );
    // CAs that sign each other have no top.
    const anchors = isSelfSigned(certificate) ? [certificate] : tops.length > 0 ? tops : chain;
    const trusted = new TrustStore(anchors.map(({ raw }) => raw));
    const problems = new Set<string>();
    for (const role of roles) {
      try {
        verifyChain([certificate, ...chain], { trusted, role, nowMs });
        return;
      } catch (error) {
        if (!(error instanceof CertificateError)) throw error;
        problems.add(error.message);
      }
    }
    const [issuer, anchor] = [this.certificate, anchors[0]!].map((ca) =>
      quoteText(decode(ca).subject),
    );
    const remedy =
      chain.length > 1
        ? `. If all members and clients trust ${issuer} itself, set --ca-cert to a file with only that certificate`
        : "";
    throw invalidInput(
      `the CA ${issuer} cannot issue this certificate, because a member that trusts ${anchor} would reject it: ${[...problems].join("; ")}${remedy}`,
    );
  }

  #sign(contents: Contents, validity: Validity): Promise<Certificate> {
    const issuer = decode(this.certificate);
    const keyId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
    const extensions = [...contents.extensions];
    if (keyId !== undefined) extensions.push(new x509.AuthorityKeyIdentifierExtension(keyId));
    return sign({ ...contents, extensions }, issuer.subjectName, this.key, validity);
  }
}

/** A version 1 certificate has no extensions, and is a CA if it is self-signed. */
export function isCa(certificate: Certificate): boolean {
  const { extensions, version } = certificate;
  return extensions.basicConstraints?.isCa ?? (version < 3 && isSelfSigned(certificate));
}

export function isForServers(certificate: Certificate): boolean {
  const usages = decode(certificate).getExtension(x509.ExtendedKeyUsageExtension)?.usages;
  return usages?.includes(x509.ExtendedKeyUsage.serverAuth) ?? true;
}

export function isSelfSigned(certificate: Certificate): boolean {
  return isIssuer(certificate, certificate);
}

function generalNames(hosts: readonly string[]): x509.JsonGeneralName[] {
  return [...new Set(hosts)].map((value) => ({ type: isIP(value) === 0 ? "dns" : "ip", value }));
}

/** Appends to the encoded alternative names, so that names of every type are kept as they are. */
function withHosts(extensions: x509.Extension[], hosts: readonly string[]): x509.Extension[] {
  if (hosts.length === 0) return extensions;
  const added = new x509.SubjectAlternativeNameExtension(generalNames(hosts));
  const previous = extensions.find(({ type }) => type === added.type);
  if (previous === undefined) return [...extensions, added];
  const lists = [previous, added].map(({ value }) => new DerValue(Buffer.from(value)).content);
  const value = new Uint8Array(encodeDer(Tag.Sequence, ...lists));
  const merged = new x509.Extension(added.type, previous.critical, value);
  return extensions.map((extension) => (extension === previous ? merged : extension));
}

interface Contents {
  readonly subject: x509.Name;
  readonly publicKey: x509.PublicKey;
  readonly extensions: x509.Extension[];
}

async function sign(
  contents: Contents,
  issuer: x509.Name,
  key: KeyObject,
  { notBeforeMs, notAfterMs }: Validity,
): Promise<Certificate> {
  const signingAlgorithm = algorithmOf(key);
  const der = key.export({ type: "pkcs8", format: "der" });
  const { rawData } = await x509.X509CertificateGenerator.create({
    ...contents,
    issuer,
    // The first byte makes the number positive and its length constant.
    serialNumber: `40${randomBytes(16).toString("hex")}`,
    notBefore: new Date(notBeforeMs),
    notAfter: new Date(notAfterMs),
    signingAlgorithm,
    signingKey: await crypto.subtle.importKey("pkcs8", der, signingAlgorithm, false, ["sign"]),
  });
  return parseCertificate(Buffer.from(rawData));
}

/** The signature algorithm for each of Node's key types and curves. */
const ALGORITHMS = new Map<string, { name: string; hash?: string; namedCurve?: string }>([
  ["rsa", { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" }],
  ["prime256v1", { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" }],
  ["secp384r1", { name: "ECDSA", namedCurve: "P-384", hash: "SHA-384" }],
  ["secp521r1", { name: "ECDSA", namedCurve: "P-521", hash: "SHA-512" }],
  ["ed25519", { name: "Ed25519" }],
]);

function algorithmOf(key: KeyObject): webcrypto.Algorithm {
  const type = key.asymmetricKeyDetails?.namedCurve ?? String(key.asymmetricKeyType);
  const algorithm = ALGORITHMS.get(type);
  if (algorithm !== undefined) return algorithm;
  throw invalidInput(`the CA's key type is ${type}; use RSA, Ed25519, P-256, P-384 or P-521`);
}

/** P-256 is the fastest key type that Go, OpenSSL, Java and all browsers accept. */
function generateKey(): KeyObject {
  return generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
}

function publicKeyOf(key: KeyObject): x509.PublicKey {
  return new x509.PublicKey(createPublicKey(key).export({ type: "spki", format: "der" }));
}

/** The explicit string type keeps the library from interpreting quotes, backslashes and `#`. */
function distinguishedName(attributes: { readonly [type: string]: string }): x509.Name {
  const entries = Object.entries({ O: "Kvorum", ...attributes });
  return new x509.Name(entries.map(([type, utf8String]) => ({ [type]: [{ utf8String }] })));
}

function decode({ raw }: Certificate): x509.X509Certificate {
  return new x509.X509Certificate(new Uint8Array(raw));
}
