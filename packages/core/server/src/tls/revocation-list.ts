/**
 * The serial numbers revoked by a CRL file, reloaded when the file changes.
 * docs/spec/peer-protocol.md 11. The signatures and ages of its lists are not checked, because the
 * file is trusted as operator input.
 */

import { messageOf, type Timers } from "@kvorum/base";
import { TlsInputError, watchFile } from "@kvorum/net";
import { type RevokedSerials, revokedSerials } from "./revoked-serials.ts";

export class RevocationList {
  readonly #path: string;
  readonly #readFile: () => Buffer;
  readonly #timers: Timers;
  readonly #onSkipped: (reason: string) => void;
  #bytes: Buffer | null = null;
  #serials: RevokedSerials | Promise<RevokedSerials> = { lists: [], skipped: [] };

  /**
   * The file is read lazily.
   * @param onSkipped - called for each malformed list after the first, each time the file is parsed
   */
  constructor(path: string, timers: Timers, onSkipped: (reason: string) => void) {
    this.#onSkipped = onSkipped;
    this.#path = path;
    this.#readFile = watchFile(path);
    this.#timers = timers;
  }

  /**
   * Returns the currently revoked serial numbers, or a promise while the file is being parsed after
   * a change. The promise rejects with a TlsInputError if the first list is malformed.
   * @throws TlsInputError if the file cannot be read
   */
  serials(): RevokedSerials | Promise<RevokedSerials> {
    const bytes = this.#readFile();
    if (bytes !== this.#bytes) {
      const reading = this.#read(bytes);
      this.#bytes = bytes;
      this.#serials = reading;
      reading.then(
        (serials) => {
          if (this.#serials === reading) this.#serials = serials;
        },
        () => {
          // The rejected promise stays cached and reports the error to every caller.
        },
      );
    }
    return this.#serials;
  }

  /** Parses the list incrementally, because it may be long. */
  async #read(bytes: Buffer): Promise<RevokedSerials> {
    try {
      const job = revokedSerials(bytes);
      for (;;) {
        const step = job.next();
        if (step.done === true) {
          for (const reason of step.value.skipped) this.#onSkipped(reason);
          return step.value;
        }
        await new Promise<void>((resolve) => this.#timers.soon(resolve));
      }
    } catch (cause) {
      const reason = messageOf(cause);
      throw new TlsInputError(`x509: malformed crl in ${this.#path}: ${reason}`, { cause });
    }
  }
}
