/** The key types and signature algorithms that Go accepts in a certificate chain. */

import { constants, createPublicKey, type KeyObject, verify } from "node:crypto";
import { CertificateError } from "./certificate-error.ts";
import { DerValue, Tag } from "./der.ts";

type KeyType = "rsa" | "ecdsa" | "ed25519";

const RSA = "2a864886f70d010101";
const RSA_PSS = "2a864886f70d01010a";
const EC = "2a8648ce3d0201";
const ED25519 = "2b6570";
/** P-224, P-256, P-384 and P-521. */
const CURVES = ["2b81040021", "2a8648ce3d030107", "2b81040022", "2b81040023"];

const MIN_RSA_BITS = 1024;
/** The upper limits bound the CPU time needed to verify a remote certificate. */
const MAX_RSA_BITS = 8192;
const MAX_RSA_EXPONENT = 2n ** 31n - 1n;

const SIGNATURE_ALGORITHMS: ReadonlyMap<string, readonly [KeyType, hash: string | null]> = new Map([
  ["2a864886f70d01010b", ["rsa", "sha256"]],
  ["2a864886f70d01010c", ["rsa", "sha384"]],
  ["2a864886f70d01010d", ["rsa", "sha512"]],
  ["2a8648ce3d040302", ["ecdsa", "sha256"]],
  ["2a8648ce3d040303", ["ecdsa", "sha384"]],
  ["2a8648ce3d040304", ["ecdsa", "sha512"]],
  [ED25519, ["ed25519", null]],
]);
const PSS_HASHES: ReadonlyMap<string, string> = new Map([
  ["608648016503040201", "sha256"],
  ["608648016503040202", "sha384"],
  ["608648016503040203", "sha512"],
]);
const INSECURE_ALGORITHMS: ReadonlyMap<string, string> = new Map([
  ["2a864886f70d010104", "MD5-RSA"],
  ["2a864886f70d010105", "SHA1-RSA"],
  ["2a8648ce3d0401", "ECDSA-SHA1"],
]);

/** The signed part of a certificate, with the encoded algorithm identifier and the signature. */
export interface SignedData {
  readonly data: Buffer;
  readonly algorithm: Buffer;
  readonly signature: Buffer;
}

export class PublicKey {
  /** The encoded SubjectPublicKeyInfo. */
  readonly raw: Buffer;
  /** Null for a type that Go cannot use, such as DSA or Ed448. */
  readonly type: KeyType | null = null;
  /** Why the key cannot verify signatures; null if it can. */
  readonly problem: string | null = null;
  #keyObject: KeyObject | null = null;

  /** @throws CertificateError, DerError */
  constructor(info: DerValue) {
    this.raw = info.raw;
    const algorithm = info.read(Tag.Sequence, "public key algorithm");
    const key = info.read(Tag.BitString, "public key").content.subarray(1);
    const oid = algorithm.read(Tag.Oid).hex;
    if (oid === RSA) {
      this.type = "rsa";
      algorithm.read(Tag.Null, "NULL parameters of the RSA key");
      this.problem = rsaProblem(new DerValue(key));
    } else if (oid === EC) {
      this.type = "ecdsa";
      const curve = algorithm.optional(Tag.Oid);
      if (curve === null) throw new CertificateError("x509: invalid ECDSA parameters");
      const isUncompressed = key[0] === 4;
      if (!CURVES.includes(curve.hex) || !isUncompressed) {
        throw new CertificateError("x509: unsupported elliptic curve");
      }
    } else if (oid === ED25519) {
      this.type = "ed25519";
    } else {
      this.problem = "x509: unsupported public key type; use RSA, ECDSA or Ed25519";
    }
  }

  /**
   * Verifies the signature of `signed` with this key. Returns null if the signature is valid, and
   * otherwise the reason why it is not.
   */
  signatureProblem({ data, algorithm, signature }: SignedData): string | null {
    if (this.problem !== null) return this.problem;
    try {
      const identifier = new DerValue(algorithm);
      const oid = identifier.read(Tag.Oid).hex;
      const insecure = INSECURE_ALGORITHMS.get(oid);
      if (insecure !== undefined) {
        return `x509: cannot verify signature: insecure algorithm ${insecure}`;
      }
      const [type, hash] =
        oid === RSA_PSS ? ["rsa", pssHash(identifier)] : (SIGNATURE_ALGORITHMS.get(oid) ?? []);
      if (hash === undefined) return "x509: cannot verify signature: algorithm unimplemented";
      if (type !== this.type) return "x509: signature algorithm does not match the public key";
      this.#keyObject ??= createPublicKey({ key: this.raw, format: "der", type: "spki" });
      const key =
        oid === RSA_PSS
          ? {
              key: this.#keyObject,
              padding: constants.RSA_PKCS1_PSS_PADDING,
              saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
            }
          : this.#keyObject;
      return verify(hash, data, key, signature) ? null : "x509: signature verification failure";
    } catch (error) {
      return `x509: cannot verify signature: ${(error as Error).message}`;
    }
  }
}

function rsaProblem(key: DerValue): string | null {
  const modulus = key.read(Tag.Integer, "RSA modulus").toBigInt();
  const exponent = key.read(Tag.Integer, "RSA exponent").toBigInt();
  if (modulus <= 0n || exponent < 3n || exponent > MAX_RSA_EXPONENT) {
    return "x509: invalid RSA public key";
  }
  const bits = modulus.toString(2).length;
  if (bits >= MIN_RSA_BITS && bits <= MAX_RSA_BITS) return null;
  return `x509: RSA key has ${bits} bits; ${MIN_RSA_BITS} to ${MAX_RSA_BITS} are supported`;
}

/**
 * Returns the hash of an RSA-PSS algorithm identifier. As in Go, verification requires MGF1 with
 * the same hash, and a salt as long as the hash.
 */
function pssHash(identifier: DerValue): string | undefined {
  const hash = identifier.read(Tag.Sequence).optional(0xa0)?.read(Tag.Sequence).read(Tag.Oid);
  return PSS_HASHES.get(hash?.hex ?? "");
}
