/**
 * Creates certificates for tests with real binaries. It uses the system's openssl, which is
 * independent of the server's own certificate code.
 */

import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findProgram } from "../process/programs.ts";

export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateRequest {
  /** Base name of the files. Must be unique in the directory. */
  readonly name: string;
  readonly commonName: string;
  /** Subject alternative names in openssl syntax, such as `IP:127.0.0.1,DNS:a.example`. */
  readonly alternativeNames: string;
}

const KEY_OPTIONS = {
  "P-256": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
  "RSA-2048": ["rsa:2048"],
} as const;

export type KeyType = keyof typeof KEY_OPTIONS;

export class OpensslCa {
  /** Path of the CA certificate. */
  readonly cert: string;
  readonly #key: string;
  readonly #directory: string;
  readonly #keyOptions: readonly string[];

  /** @param directory - receives all files. The caller is responsible for removing it. */
  constructor(directory: string, keyType: KeyType = "P-256") {
    this.#keyOptions = KEY_OPTIONS[keyType];
    this.#directory = directory;
    this.cert = join(directory, "authority.pem");
    this.#key = join(directory, "authority.key");
    openssl([
      "req",
      "-x509",
      "-newkey",
      ...this.#keyOptions,
      "-nodes",
      "-subj",
      "/CN=test authority",
      "-days",
      "2",
      "-out",
      this.cert,
      "-keyout",
      this.#key,
    ]);
  }

  /** Issues a certificate that is valid for both server and client authentication. */
  issue({ name, commonName, alternativeNames }: CertificateRequest): CertificateFiles {
    const files = {
      cert: join(this.#directory, `${name}.pem`),
      key: join(this.#directory, `${name}.key`),
    };
    const request = join(this.#directory, `${name}.csr`);
    const extensions = join(this.#directory, `${name}.ext`);
    writeFileSync(
      extensions,
      `subjectAltName=${alternativeNames}\nextendedKeyUsage=serverAuth,clientAuth\n`,
    );
    openssl([
      "req",
      "-new",
      "-newkey",
      ...this.#keyOptions,
      "-nodes",
      "-subj",
      `/CN=${commonName}`,
      "-out",
      request,
      "-keyout",
      files.key,
    ]);
    openssl([
      "x509",
      "-req",
      "-in",
      request,
      "-CA",
      this.cert,
      "-CAkey",
      this.#key,
      "-CAcreateserial",
      "-days",
      "2",
      "-extfile",
      extensions,
      "-out",
      files.cert,
    ]);
    return files;
  }
}

/** The serial number of a certificate file, in hexadecimal. */
export function serialOf(path: string): string {
  return openssl(["x509", "-in", path, "-noout", "-serial"])
    .trim()
    .replace(/^serial=/, "");
}

/** Overwrites the certificate and key files of `target` with those of `source`. */
export function replacePair(target: CertificateFiles, source: CertificateFiles): void {
  for (const kind of ["key", "cert"] as const) {
    writeFileSync(target[kind], readFileSync(source[kind]));
  }
}

function openssl(args: readonly string[]): string {
  return execFileSync(findProgram("openssl")!, args, {
    stdio: ["ignore", "pipe", "pipe"],
  }).toString();
}
