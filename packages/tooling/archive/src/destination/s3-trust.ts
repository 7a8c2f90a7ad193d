/** The CAs that verify S3 and STS: those of --backup-s3-ca-file, of AWS_CA_BUNDLE, or the defaults. */

import { readFileSync } from "node:fs";
import { decodeTextFile, messageOf } from "@kvorum/base";
import { pemCertificates, type TlsSettings } from "@kvorum/net";
import { BackupError } from "../errors.ts";
import type { Environment, S3Settings } from "./location.ts";

/**
 * Returns the source of the settings for each TLS connection. AWS_CA_BUNDLE is often set for other
 * programs, so it is read on first use. While it is unusable, TLS connections fail instead of
 * trusting the default CAs.
 *
 * @throws BackupError if --backup-s3-ca-file is unusable.
 */
export function openTrust({ caFile }: S3Settings, environment: Environment): () => TlsSettings {
  let settings = caFile === "" ? null : readCas("S3 CA file", caFile);
  return () => {
    settings ??= readBundle(environment);
    return settings;
  };
}

/** Returns a warning if AWS_CA_BUNDLE applies but is unusable, or else null. */
export function caBundleWarning({ caFile }: S3Settings, environment: Environment): string | null {
  try {
    if (caFile === "") readBundle(environment);
    return null;
  } catch (error) {
    return `${messageOf(error)}; HTTPS requests to S3 will fail`;
  }
}

function readBundle({ AWS_CA_BUNDLE: path }: Environment): TlsSettings {
  return path ? readCas("AWS_CA_BUNDLE", path) : {};
}

function readCas(setting: string, path: string): TlsSettings {
  try {
    const ca = decodeTextFile(readFileSync(path));
    if (pemCertificates(ca).length === 0) throw new Error("it contains no certificate");
    return { ca };
  } catch (error) {
    throw new BackupError(`${setting} ${path} is not a readable PEM file: ${messageOf(error)}`);
  }
}
