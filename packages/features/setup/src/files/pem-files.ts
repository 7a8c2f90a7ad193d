/** Reads and encodes certificate, key and password files. */

import { createPrivateKey, type KeyObject, randomBytes } from "node:crypto";
import { decodeTextFile } from "@kvorum/base";
import { invalidInput, parseOrFail } from "@kvorum/command-kit";
import {
  type Certificate,
  type Chain,
  encodeCertificates,
  parseCaBundle,
  parseCertificate,
  pemCertificates,
  privateKeyOf,
  TlsInputError,
  watchFile,
} from "@kvorum/net";

export const readBytes = (path: string): Buffer => watchFile(path)();

/** Returns the path of the private key that belongs next to a certificate file. */
export const keyFileOf = (path: string): string => `${path.replace(/\.crt$/, "")}.key`;

/** Reads UTF-8 or UTF-16 text, with any line endings. */
export function readText(path: string): string {
  return parseOrFail(
    () => decodeTextFile(readBytes(path)),
    (reason) => invalidInput(`${path}: ${reason}`),
  );
}

/** Adds the kind of file that is expected to the error about an unusable one. */
export function expecting<T>(kind: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof TlsInputError)) throw error;
    const problem = error.message.replace(
      "tls: failed to find any PEM data in key input",
      "no key",
    );
    throw invalidInput(`${problem}; expected ${kind}`);
  }
}

export function readPassword(path: string): string {
  return readText(path).replace(/\n+$/, "");
}

export function generatePassword(): string {
  return randomBytes(16).toString("hex");
}

/** @throws TlsInputError if the file has no certificate, or a malformed one */
export function readCertificates(path: string): Chain {
  return parseChain(parseCaBundle({ name: path, bytes: readBytes(path) }));
}

/** Parses PEM that is known to have at least one certificate. */
export function parseChain(pem: string | Uint8Array): Chain {
  const [first, ...others] = pemCertificates(pem).map((der) => parseCertificate(der));
  return [first!, ...others];
}

/** @param passwordFile - used only if the key is encrypted */
export function readKey(path: string, passwordFile = ""): KeyObject {
  const bytes = readBytes(path);
  if (!bytes.includes("ENCRYPTED")) return privateKeyOf({ name: path, bytes });
  if (passwordFile === "") throw invalidInput(`${path} is encrypted; set --ca-password-file`);
  const passphrase = readPassword(passwordFile);
  try {
    return createPrivateKey({ key: bytes, passphrase });
  } catch {
    throw invalidInput(`the password in ${passwordFile} does not decrypt ${path}`);
  }
}

export function certificatePem(...certificates: readonly Certificate[]): string {
  return encodeCertificates(certificates.map(({ raw }) => raw)).toString();
}

export function keyPem(key: KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" }).toString();
}

/** Returns the file's contents with each certificate passed through `update`. A key in it is kept. */
export function withCertificates(
  path: string,
  update: (previous: Certificate) => Certificate,
): Buffer {
  const text = readBytes(path)
    .toString("latin1")
    .replace(/-----BEGIN [^-]+-----[^-]+-----END [^-]+-----/g, (block) => {
      const [der] = pemCertificates(block);
      if (der === undefined) return block;
      const next = update(parseCertificate(der));
      return next.raw.equals(der) ? block : certificatePem(next).trimEnd();
    });
  return Buffer.from(text, "latin1");
}
