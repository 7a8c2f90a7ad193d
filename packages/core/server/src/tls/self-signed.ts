/**
 * Generates the self-signed certificate for --auto-tls and --peer-auto-tls. The certificate is
 * stored in the data directory and reused on restart. docs/spec/etcd-command.md 8.5.
 *
 * A self-signed certificate protects against passive eavesdropping but provides no authentication.
 * The X.509 library is loaded only when a certificate must be generated.
 */

import { KeyObject, randomBytes } from "node:crypto";
import { chmodSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import type { Logger } from "@kvorum/telemetry";

export interface SelfSignedOptions {
  /** The directory for the files. If it is missing, it is created with owner-only permissions. */
  readonly directory: string;
  /** The host names or addresses at which the listeners are reached. */
  readonly hosts: readonly string[];
  readonly validityYears: number;
  readonly nowMs: number;
  readonly logger: Logger;
}

export interface SelfSignedFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

const DAY_MS = 86_400_000;
const DAYS_PER_YEAR = 365;
const SERIAL_BYTES = 16;

/**
 * Returns the certificate and key files in the directory. If either file is missing, generates
 * both.
 * @throws system errors
 */
export async function selfSignedFiles(options: SelfSignedOptions): Promise<SelfSignedFiles> {
  const { directory, logger } = options;
  const files = { certFile: join(directory, "cert.pem"), keyFile: join(directory, "key.pem") };
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  if (isWritten(files.certFile) && isWritten(files.keyFile)) return files;
  logger.info("automatically generate certificates", {
    "certificate-validity-bound-not-after": new Date(
      options.nowMs + options.validityYears * DAYS_PER_YEAR * DAY_MS,
    ).toISOString(),
  });
  const { certificate, key } = await selfSignedPair(options);
  writeFileSync(files.certFile, certificate);
  // Override the umask, because clients that run as other users may need to read the certificate.
  chmodSync(files.certFile, 0o644);
  logger.info("created cert file", { path: files.certFile });
  writeFileSync(files.keyFile, key, { mode: 0o600 });
  logger.info("created key file", { path: files.keyFile });
  return files;
}

/** Whether the file exists and is not empty. A power failure can leave an empty file. */
function isWritten(path: string): boolean {
  return (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 0;
}

/** Generates a certificate and key as PEM. The key is in SEC 1 format, as Go programs write it. */
export async function selfSignedPair(
  options: Pick<SelfSignedOptions, "hosts" | "validityYears" | "nowMs">,
): Promise<{ readonly certificate: string; readonly key: string }> {
  await import("reflect-metadata");
  const x509 = await import("@peculiar/x509");
  const keys = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-521" }, true, [
    "sign",
    "verify",
  ]);
  // X.509 times have a resolution of one second.
  const notBefore = Math.floor(options.nowMs / 1000) * 1000;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: serialNumber(),
    name: "O=etcd",
    notBefore: new Date(notBefore),
    notAfter: new Date(notBefore + options.validityYears * DAYS_PER_YEAR * DAY_MS),
    signingAlgorithm: { name: "ECDSA", hash: "SHA-512" },
    keys,
    extensions: [
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.digitalSignature | x509.KeyUsageFlags.keyEncipherment,
        true,
      ),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.SubjectAlternativeNameExtension(
        options.hosts.map(
          (host) => ({ type: isIP(host) === 0 ? "dns" : "ip", value: host }) as const,
        ),
      ),
    ],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: "sec1", format: "pem" });
  return { certificate: `${certificate.toString("pem")}\n`, key: String(key) };
}

/** Returns a random serial number that is positive and of full length, as some parsers require. */
function serialNumber(): string {
  const bytes = randomBytes(SERIAL_BYTES);
  bytes[0] = (bytes[0]! & 0x7f) | 0x40;
  return bytes.toString("hex");
}
