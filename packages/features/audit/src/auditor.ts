/** Applies the policy and the failure mode to events, and passes their records to the writer. */

import { createHmac } from "node:crypto";
import { type AuditEvent, forEachAccess, type KeyAccess } from "./event.ts";
import type { LogWriter } from "./output/log-writer.ts";
import { Policy } from "./policy/policy.ts";

export interface AuditorOptions {
  readonly writer: LogWriter;
  readonly hmacKey: Uint8Array | null;
  /**
   * In strict mode, requests are rejected once this many bytes are waiting to be written. Null in
   * other modes.
   */
  readonly strictBytes: number | null;
  readonly onRecord: () => void;
  readonly onReject: () => void;
}

export class Auditor {
  policy: Policy = new Policy();
  readonly #options: AuditorOptions;

  constructor(options: AuditorOptions) {
    this.#options = options;
  }

  /** Whether strict mode is currently rejecting audited requests. */
  get isUnavailable(): boolean {
    const { strictBytes, writer } = this.#options;
    return strictBytes !== null && (writer.isFailing || writer.pendingBytes >= strictBytes);
  }

  /** Returns true if the request must be rejected before it runs. */
  rejects(event: AuditEvent): boolean {
    if (!this.isUnavailable || !this.policy.selects(event)) return false;
    this.#options.onReject();
    return true;
  }

  /** Whether the policy may require a digest of the value that is written to `access`. */
  wantsDigest(event: AuditEvent, access: KeyAccess): boolean {
    return this.policy.hasDigests && this.policy.levelOf(event, access, "write") === "digest";
  }

  /** Records the HMAC of a written value, if the policy requires it. */
  digest(event: AuditEvent, access: KeyAccess, value: Uint8Array): void {
    const { hmacKey } = this.#options;
    if (hmacKey === null || !this.wantsDigest(event, access)) return;
    access.digest = createHmac("sha256", hmacKey).update(value).digest("hex");
  }

  /**
   * Returns the promise for which the response to a logged request waits in strict mode, so that a
   * crash cannot lose the record of an acknowledged change or of a denial. Reads do not wait, because
   * their responses would use too much memory.
   */
  responseHold({ verb, isDenied }: AuditEvent): Promise<void> | null {
    const { strictBytes, writer } = this.#options;
    const waits = isDenied || (verb !== "read" && verb !== "watch");
    return strictBytes !== null && waits ? writer.written() : null;
  }

  /** Logs a finished request, and returns true, if the policy selects it or it was denied. */
  log(event: AuditEvent): boolean {
    if (!event.isDenied && !this.policy.selects(event)) return false;
    // A digest may have been computed before the user was known.
    if (this.policy.hasDigests) {
      forEachAccess(event, (access) => {
        if (access.digest !== "" && !this.wantsDigest(event, access)) access.digest = "";
      });
    }
    if (this.#options.writer.append(event)) this.#options.onRecord();
    return true;
  }
}
