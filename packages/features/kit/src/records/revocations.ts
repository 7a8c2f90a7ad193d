/** The records of revoked keys, and their copies in the directory that `kvorum init` wrote. */

import { hash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Certificate, isIssuer, parseCertificate, pemCertificates } from "@kvorum/net";
import type { TlsOptions } from "@kvorum/transport";

/** The SHA-256 hash of the SubjectPublicKeyInfo, in hexadecimal. It is the record of a revocation. */
export const keyIdOf = ({ publicKey }: Certificate): string => hash("sha256", publicKey.raw);

export const REVOKED_KEYS_FOLDER: string = join("ca", "revoked");

/** A file with the certificates of one key, newest first. */
export interface KeyFile {
  readonly path: string;
  readonly name: string;
  readonly keyId: string;
}

export const keyFileName = (name: string, keyId: string): string => `${name}.${keyId}.crt`;

/** Returns nothing if the folder does not exist. */
export function keyFilesIn(folder: string): KeyFile[] {
  return (existsSync(folder) ? readdirSync(folder).sort() : []).flatMap((file) => {
    const [, name, keyId] = /^(.+)\.([\da-f]{64})\.crt$/.exec(file) ?? [];
    return name === undefined ? [] : [{ path: join(folder, file), name, keyId: keyId! }];
  });
}

/** Whether a client's certificate or one of its trusted CAs is from the directory's client CA. */
export function usesCaOf(directory: string, { cert, ca }: TlsOptions): boolean {
  const path = join(directory, "ca", "ca.crt");
  const parse = (pem: Uint8Array | undefined) =>
    pemCertificates(pem ?? "").map((der) => parseCertificate(der));
  const issuers = existsSync(path) ? parse(readFileSync(path)) : [];
  return [cert, ca].flatMap(parse).some((one) => issuers.some((issuer) => isIssuer(issuer, one)));
}
