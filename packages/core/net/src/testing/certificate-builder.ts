/** Builds certificates and CRLs for tests, including invalid ones that libraries refuse to build. */

import { constants, createHash, generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { CERTIFICATE, encodePem } from "../tls/pem.ts";
import { encodeDer, Tag } from "../x509/der.ts";

interface KeyPair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

export type KeyKind = "P-256" | "P-384" | "P-521" | "ed25519" | "ed448" | `rsa-${number}`;

export interface CertificateSpec {
  readonly commonName: string;
  /** Absent for a self-signed certificate. */
  readonly issuer?: TestCertificate;
  readonly keys?: KeyPair | KeyKind;
  readonly extensions?: readonly Buffer[];
  /** The validity period in hours from now. By default, the certificate is currently valid. */
  readonly hours?: readonly [from: number, to: number];
  readonly hash?: "md5" | "sha1" | "sha256" | "sha384" | "sha512" | "pss";
  readonly version?: 1 | 3;
  /** The serial number's DER content in hexadecimal. Defaults to a unique value. */
  readonly serial?: string;
  /** Replaces the encoded issuer name. */
  readonly issuerName?: Buffer;
  /** Signs with these keys instead of the issuer's. */
  readonly signer?: KeyPair;
}

export interface TestCertificate {
  readonly commonName: string;
  readonly keys: KeyPair;
  readonly serial: string;
  readonly der: Buffer;
  readonly pem: string;
  /** PKCS #8 PEM. */
  readonly key: string;
}

export const hex = (text: string): Buffer => Buffer.from(text, "hex");
export const sequence = (...parts: readonly Buffer[]): Buffer => encodeDer(Tag.Sequence, ...parts);
export const oid = (content: string): Buffer => encodeDer(Tag.Oid, hex(content));

const NULL = encodeDer(Tag.Null);
const TRUE = encodeDer(Tag.Boolean, hex("ff"));
const SHA256 = sequence(oid("608648016503040201"), NULL);
const RSA_ALGORITHMS = { md5: "04", sha1: "05", sha256: "0b", sha384: "0c", sha512: "0d" };
const ECDSA_ALGORITHMS = { md5: "", sha1: "01", sha256: "0302", sha384: "0303", sha512: "0304" };
const PURPOSES = {
  server: "2b06010505070301",
  client: "2b06010505070302",
  codeSigning: "2b06010505070303",
  any: "551d2500",
};

let lastSerial = 0x1000;
/** RSA keys are slow to generate, so all certificates with the same key size share one key pair. */
const rsaKeys = new Map<KeyKind, KeyPair>();

export function generateKeys(kind: KeyKind = "P-256"): KeyPair {
  if (kind === "ed25519") return generateKeyPairSync(kind);
  if (kind === "ed448") return generateKeyPairSync(kind);
  if (kind.startsWith("P-")) return generateKeyPairSync("ec", { namedCurve: kind });
  const keys =
    rsaKeys.get(kind) ?? generateKeyPairSync("rsa", { modulusLength: Number(kind.slice(4)) });
  rsaKeys.set(kind, keys);
  return keys;
}

export function buildCertificate(spec: CertificateSpec): TestCertificate {
  const { commonName, issuer, extensions = [], hours = [-24, 24], version = 3 } = spec;
  const keys = typeof spec.keys === "object" ? spec.keys : generateKeys(spec.keys);
  const serial = spec.serial ?? (++lastSerial).toString(16);
  const der = signed(spec.signer ?? issuer?.keys ?? keys, spec.hash ?? "sha256", (algorithm) => [
    ...(version === 3 ? [encodeDer(0xa0, integer(2))] : []),
    encodeDer(Tag.Integer, hex(serial)),
    algorithm,
    spec.issuerName ?? name(issuer?.commonName ?? commonName),
    sequence(...hours.map(time)),
    name(commonName),
    keys.publicKey.export({ type: "spki", format: "der" }),
    ...(extensions.length > 0 ? [encodeDer(0xa3, sequence(...extensions))] : []),
  ]);
  const key = String(keys.privateKey.export({ type: "pkcs8", format: "pem" }));
  return { commonName, keys, serial, der, pem: encodePem(CERTIFICATE, der), key };
}

/** Returns a DER CRL. */
export function buildCrl(issuer: TestCertificate, serials: readonly string[]): Buffer {
  const entries = serials.map((serial) => sequence(encodeDer(Tag.Integer, hex(serial)), time(-1)));
  return signed(issuer.keys, "sha256", (algorithm) => [
    integer(1),
    algorithm,
    name(issuer.commonName),
    time(-1),
    time(24),
    sequence(...entries),
  ]);
}

export function name(commonName: string, tag: number = Tag.Utf8String): Buffer {
  const attribute = sequence(oid("550403"), encodeDer(tag, Buffer.from(commonName)));
  return sequence(encodeDer(Tag.Set, attribute));
}

export function extension(id: string, value: Buffer, isCritical = false): Buffer {
  return sequence(oid(id), ...(isCritical ? [TRUE] : []), encodeDer(Tag.OctetString, value));
}

export function basicConstraints(isCa: boolean, maxPathLength?: number): Buffer {
  const limit = maxPathLength === undefined ? [] : [integer(maxPathLength)];
  return extension("551d13", sequence(...(isCa ? [TRUE] : []), ...limit), true);
}

/** @param bits - 0x80 digitalSignature, 0x20 keyEncipherment, 0x10 dataEncipherment, 0x04 keyCertSign */
export function keyUsage(bits: number): Buffer {
  return extension("551d0f", encodeDer(Tag.BitString, Buffer.from([0, bits])), true);
}

export function extendedKeyUsage(...purposes: readonly (keyof typeof PURPOSES)[]): Buffer {
  return extension("551d25", sequence(...purposes.map((purpose) => oid(PURPOSES[purpose]))));
}

export function alternativeNames(...names: readonly string[]): Buffer {
  return extension("551d11", sequence(...names.map(generalName)));
}

export function nameConstraints(
  { permitted = [], excluded = [] }: { permitted?: string[]; excluded?: string[] },
  isCritical = true,
): Buffer {
  const subtrees = (tag: number, names: readonly string[]): Buffer[] =>
    names.length === 0 ? [] : [encodeDer(tag, ...names.map((one) => sequence(generalName(one))))];
  const value = sequence(...subtrees(0xa0, permitted), ...subtrees(0xa1, excluded));
  return extension("551d1e", value, isCritical);
}

export function subjectKeyId(keys: KeyPair): Buffer {
  return extension("551d0e", encodeDer(Tag.OctetString, keyId(keys)));
}

/** @param hasSerial - also pins the issuer's serial number, like OpenSSL's `issuer:always` */
export function authorityKeyId(ca: TestCertificate, hasSerial = false): Buffer {
  const pinned = hasSerial ? [encodeDer(0x82, hex(ca.serial))] : [];
  return extension("551d23", sequence(encodeDer(0x80, keyId(ca.keys)), ...pinned));
}

export function policies(...oids: readonly string[]): Buffer {
  return extension("551d20", sequence(...oids.map((id) => sequence(oid(id)))));
}

export function requireExplicitPolicy(): Buffer {
  return extension("551d24", sequence(encodeDer(0x80, hex("00"))));
}

/** Encodes `DNS:`, `URI:`, `email:`, `dir:` or `IP:` (hexadecimal or dotted, with optional mask). */
function generalName(text: string): Buffer {
  const [, type, value = ""] = /^(\w+):(.*)$/s.exec(text)!;
  if (type === "dir") return encodeDer(0xa4, name(value));
  if (type === "IP") {
    const bytes = value.includes(".") ? Buffer.from(value.split(/[./]/).map(Number)) : hex(value);
    return encodeDer(0x87, bytes);
  }
  return encodeDer(type === "DNS" ? 0x82 : type === "URI" ? 0x86 : 0x81, Buffer.from(value));
}

function signed(
  { privateKey: key }: KeyPair,
  hash: NonNullable<CertificateSpec["hash"]>,
  fields: (algorithm: Buffer) => readonly Buffer[],
): Buffer {
  const wrap = (algorithm: Buffer, signData: (data: Buffer) => Buffer): Buffer => {
    const data = sequence(...fields(algorithm));
    return sequence(data, algorithm, encodeDer(Tag.BitString, hex("00"), signData(data)));
  };
  if (hash === "pss") {
    const parameters = sequence(
      encodeDer(0xa0, SHA256),
      encodeDer(0xa1, sequence(oid("2a864886f70d010108"), SHA256)),
      encodeDer(0xa2, integer(32)),
    );
    return wrap(sequence(oid("2a864886f70d01010a"), parameters), (data) =>
      sign("sha256", data, { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 }),
    );
  }
  const type = key.asymmetricKeyType;
  if (type === "ed25519" || type === "ed448") {
    return wrap(sequence(oid(type === "ed448" ? "2b6571" : "2b6570")), (data) =>
      sign(null, data, key),
    );
  }
  const algorithm =
    type === "rsa"
      ? sequence(oid(`2a864886f70d0101${RSA_ALGORITHMS[hash]}`), NULL)
      : sequence(oid(`2a8648ce3d04${ECDSA_ALGORITHMS[hash]}`));
  return wrap(algorithm, (data) => sign(hash, data, key));
}

function integer(value: number): Buffer {
  return encodeDer(Tag.Integer, Buffer.from([value]));
}

function time(hoursFromNow: number): Buffer {
  const digits = new Date(Date.now() + hoursFromNow * 3_600_000).toISOString().replace(/\D/g, "");
  return encodeDer(Tag.UtcTime, Buffer.from(`${digits.slice(2, 14)}Z`));
}

function keyId({ publicKey }: KeyPair): Buffer {
  return createHash("sha1")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest();
}
