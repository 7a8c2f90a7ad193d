import { type Certificate, parseCertificate, parseSubject } from "./certificate.ts";
import { CertificateError } from "./certificate-error.ts";

/**
 * Trusted certificates, indexed by subject. As in Go, each one is a trust anchor whether or not it
 * is self-signed. Certificates are parsed on first use, so a large system bundle is cheap. A
 * certificate that cannot be parsed is skipped.
 */
export class TrustStore {
  readonly #encoded = new Map<string, Buffer[]>();
  readonly #parsed = new Map<string, readonly Certificate[]>();

  /** @param certificates - DER */
  constructor(certificates: readonly Buffer[]) {
    for (const der of certificates) {
      for (const subject of unlessMalformed(() => parseSubject(der))) {
        this.#encoded.set(subject, [...(this.#encoded.get(subject) ?? []), der]);
      }
    }
  }

  /** The distinct subjects, in the format of `Certificate.subject`. */
  get subjects(): readonly string[] {
    return [...this.#encoded.keys()];
  }

  withSubject(subject: string): readonly Certificate[] {
    const encoded = this.#encoded.get(subject);
    if (encoded === undefined) return [];
    let parsed = this.#parsed.get(subject);
    if (parsed === undefined) {
      parsed = encoded.flatMap((der) => unlessMalformed(() => parseCertificate(der)));
      this.#parsed.set(subject, parsed);
    }
    return parsed;
  }

  has({ subject, raw }: Certificate): boolean {
    return this.#encoded.get(subject)?.some((der) => der.equals(raw)) ?? false;
  }
}

function unlessMalformed<T>(parse: () => T): T[] {
  try {
    return [parse()];
  } catch (error) {
    if (error instanceof CertificateError) return [];
    throw error;
  }
}
