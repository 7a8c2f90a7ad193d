/** The results of `kvorum cert check`. */

import { type Certificate, CertificateError, formatIp, TlsInputError } from "@kvorum/net";
import { IdentityRejected, TlsRejected } from "@kvorum/server/settings";
import { expiryDate } from "../x509/validity.ts";

export interface Finding {
  /** An error prevents startup or connections. A warning may, now or later. */
  readonly severity: "error" | "warning";
  readonly problem: string;
  readonly advice: string;
}

export interface CheckedCertificate {
  readonly flag: string;
  readonly file: string;
  readonly expires: string;
  readonly names: readonly string[];
}

const VERIFICATION_ERRORS = [CertificateError, TlsInputError, IdentityRejected, TlsRejected];

export function namesOf(certificate: Certificate): string[] {
  const { dnsNames, ipAddresses } = certificate.extensions.alternativeNames;
  return [...dnsNames, ...ipAddresses.map(formatIp)];
}

export class Report {
  readonly certificates: CheckedCertificate[] = [];
  readonly findings: Finding[] = [];

  list(flag: string, file: string, certificate: Certificate): void {
    const names = namesOf(certificate);
    this.certificates.push({ flag, file, expires: expiryDate(certificate), names });
  }

  add(severity: Finding["severity"], problem: string, advice: string): void {
    if (this.findings.some((finding) => finding.problem === problem)) return;
    this.findings.push({ severity, problem, advice });
  }

  /** Runs one of the member's checks. If it fails, adds the finding with its message and returns null. */
  async attempt<T>(check: () => T | Promise<T>, finding: Finding): Promise<T | null> {
    try {
      return await check();
    } catch (error) {
      if (!VERIFICATION_ERRORS.some((type) => error instanceof type)) throw error;
      this.add(finding.severity, `${finding.problem}: ${(error as Error).message}`, finding.advice);
      return null;
    }
  }
}
