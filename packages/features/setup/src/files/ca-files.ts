/**
 * A CA on disk. Its certificate is never overwritten: renewals of `ca.crt` are stored next to it as
 * `ca.renewed-1.crt` and so on, and the one that expires last is used.
 */

import { X509Certificate } from "node:crypto";
import { readdirSync } from "node:fs";
import { dirname, extname, join, normalize } from "node:path";
import { invalidInput } from "@kvorum/command-kit";
import { Ca, isCa } from "../x509/ca.ts";
import { issuedAtMs } from "../x509/validity.ts";
import { firstUnused } from "./file-batch.ts";
import { expecting, readCertificates, readKey } from "./pem-files.ts";

export interface StoredCa {
  readonly ca: Ca;
  /** The file that contains `ca.certificate`. */
  readonly path: string;
}

const RENEWAL_SUFFIX = /\.renewed-\d+(?=(\.[^./]*)?$)/;

/** Loads the CA to which the key belongs. `certFile` may be a bundle. */
export function loadCa(certFile: string, keyFile: string, passwordFile = ""): StoredCa {
  const bundle = expecting("the CA's certificate as a PEM file, such as ca.crt", () =>
    readCertificates(certFile),
  );
  const key = expecting("the CA's private key as a PEM file, such as ca.key", () =>
    readKey(keyFile, passwordFile),
  );
  const matchesIn = (path: string): StoredCa[] => {
    const inFile = readCertificates(path);
    return inFile
      .filter(({ raw }) => new X509Certificate(raw).checkPrivateKey(key))
      .map((certificate) => {
        // An issuer that expired before a renewal was itself renewed, into a file that is not known.
        const issuers = bundle.filter(({ notAfterMs }) => notAfterMs > issuedAtMs(certificate));
        const chain = path === certFile ? bundle : [...inFile, ...issuers];
        return { ca: new Ca({ certificate, key }, chain), path };
      });
  };
  const matches = matchesIn(certFile);
  if (matches.length === 0) throw invalidInput(`${keyFile} is not the key of ${certFile}`);
  const latest = [...matches, ...renewalsOf(certFile).flatMap(matchesIn)].reduce((a, b) =>
    b.ca.certificate.notAfterMs >= a.ca.certificate.notAfterMs ? b : a,
  );
  if (!isCa(latest.ca.certificate)) throw invalidInput(`${latest.path} is not a CA certificate`);
  return latest;
}

/** Returns the path for the next renewal of a CA file. */
export function renewalPath(certFile: string): string {
  const original = certFile.replace(RENEWAL_SUFFIX, "");
  const extension = extname(original);
  const stem = original.slice(0, original.length - extension.length);
  return firstUnused((number) => `${stem}.renewed-${number}${extension}`);
}

function renewalsOf(certFile: string): string[] {
  return readdirSync(dirname(certFile))
    .filter((name) => RENEWAL_SUFFIX.test(name))
    .map((name) => join(dirname(certFile), name))
    .filter((path) => path.replace(RENEWAL_SUFFIX, "") === normalize(certFile));
}
