/** The revocations that this member has applied. */

import { keyIdOf, RECORD_ROLES, recordsOf } from "@kvorum/feature-kit";
import type { CertificateRule, ExtensionHost } from "@kvorum/server/extension";

export type RevocationHost = Pick<ExtensionHost, "recheckConnections" | "reportFailure"> & {
  readonly replica: Pick<ExtensionHost["replica"], "authRevision" | "role">;
};

export class RevokedKeys {
  readonly #host: RevocationHost;
  #authRevision = -1;
  #keyIds: ReadonlySet<string> = new Set();
  #rule: CertificateRule | null = null;
  /** The last rule that was applied to all open connections. */
  #recheckedRule: CertificateRule | null = null;
  #isRechecking = false;

  constructor(host: RevocationHost) {
    this.#host = host;
  }

  /** Returns the same rule until the revocations change, and null if there are none. */
  rule(): CertificateRule | null {
    const { replica } = this.#host;
    if (replica.authRevision === this.#authRevision) return this.#rule;
    this.#authRevision = replica.authRevision;
    const keyIds = new Set(recordsOf(replica.role(RECORD_ROLES.revocations)?.keyPermission));
    if (keyIds.symmetricDifference(this.#keyIds).size === 0) return this.#rule;
    this.#keyIds = keyIds;
    this.#rule = keyIds.size === 0 ? null : rejecting(keyIds);
    return this.#rule;
  }

  /** Returns the current auth revision, or 0 while a revoked key may have an open connection. */
  enforcedRevision(): number {
    const rule = this.rule();
    if (rule === this.#recheckedRule) return this.#authRevision;
    if (!this.#isRechecking) void this.#recheck(rule);
    return 0;
  }

  async #recheck(rule: CertificateRule | null): Promise<void> {
    this.#isRechecking = true;
    try {
      await this.#host.recheckConnections();
      this.#recheckedRule = rule;
    } catch (error) {
      this.#host.reportFailure("recheck connections", error);
    } finally {
      this.#isRechecking = false;
    }
  }
}

function rejecting(keyIds: ReadonlySet<string>): CertificateRule {
  return (leaf) => {
    const keyId = keyIdOf(leaf);
    return keyIds.has(keyId) ? `tls: public key ${keyId} is revoked` : null;
  };
}
