/** The expiry times of the certificates in a member's or a proxy's TLS files. They follow renewals. */

import { existsSync, statSync } from "node:fs";
import {
  memoizeLast,
  parseCaBundle,
  parseCertificate,
  pemCertificates,
  TlsInputError,
  watchFile,
} from "@kvorum/net";
import { createMetrics, gauge, type MetricsRegistry } from "@kvorum/telemetry";
import type { TlsFiles } from "../config/server-config.ts";

const families = {
  expiry: gauge(
    "kvorum_certificate_expiry_timestamp_seconds",
    "When each certificate in a TLS file expires; 0 if the file is unusable.",
    "flag",
    "position",
  ),
};

export class CertificateExpiries {
  readonly #readers = new Map<string, () => readonly number[]>();

  add(side: "client" | "peer", { certFile, clientCertFile, trustedCaFile }: TlsFiles): void {
    const prefix = side === "peer" ? "peer-" : "";
    this.addFile(`${prefix}cert-file`, certFile);
    this.addFile(`${prefix}client-cert-file`, clientCertFile);
    this.addFile(`${prefix}trusted-ca-file`, trustedCaFile);
  }

  addFile(flag: string, path: string): void {
    if (!isRegularFile(path)) return;
    const read = watchFile(path);
    const parse = memoizeLast((bytes: Buffer) =>
      pemCertificates(parseCaBundle({ name: path, bytes })).map(
        (der) => parseCertificate(der).notAfterMs,
      ),
    );
    this.#readers.set(flag, () => parse(read()));
  }

  registerMetric(registry: MetricsRegistry): void {
    const { expiry } = createMetrics(registry, families);
    registry.onScrape(() => {
      // A series outlives a certificate that was removed from its file.
      for (const { instrument } of expiry.children()) instrument.set(Infinity);
      for (const [flag, expiriesMs] of this.read()) {
        for (const [index, expiryMs] of expiriesMs.entries()) {
          expiry.child(flag, String(index + 1)).set(expiryMs / 1000);
        }
      }
    });
  }

  /** Returns the times in each flag's file. A file that is unusable counts as expired. */
  read(): [flag: string, expiriesMs: readonly number[]][] {
    return [...this.#readers].map(([flag, read]) => {
      try {
        return [flag, read()];
      } catch (error) {
        if (error instanceof TlsInputError) return [flag, [0]];
        throw error;
      }
    });
  }
}

/** A pipe cannot be read a second time. */
const isRegularFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();
