/** The rules by which extensions reject certificates. All TLS connections of a member share them. */

import type { Certificate } from "@kvorum/net";
import { IdentityRejected } from "./client-identity.ts";

/** Returns why the remote side's certificate is rejected, or null. */
export type CertificateRule = (leaf: Certificate) => string | null;

/** Returns the same function until the rule changes, and null while it rejects nothing. */
export type CertificateRuleSource = () => CertificateRule | null;

export class CertificateRules {
  readonly #sources: CertificateRuleSource[] = [];
  readonly #rechecks: (() => Promise<void>)[] = [];

  add(source: CertificateRuleSource): void {
    this.#sources.push(source);
  }

  current(): (CertificateRule | null)[] {
    return this.#sources.map((source) => source());
  }

  /** @throws IdentityRejected */
  check(leaf: Certificate): void {
    for (const source of this.#sources) {
      const reason = source()?.(leaf) ?? null;
      if (reason !== null) throw new IdentityRejected(reason);
    }
  }

  onRecheck(recheck: () => Promise<void>): void {
    this.#rechecks.push(recheck);
  }

  /** Resolves once the open connections that the current rules reject are closed. */
  async recheck(): Promise<void> {
    await Promise.all(this.#rechecks.map((recheck) => recheck()));
  }
}
