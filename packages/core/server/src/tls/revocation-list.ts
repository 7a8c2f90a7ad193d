/**
 * The serial numbers revoked by a CRL file, reloaded when the file changes.
 * docs/spec/peer-protocol.md 11. As in etcd, a matching serial number alone rejects a certificate.
 * The list's signature and age are not checked, because the file is trusted as operator input.
 */

import { messageOf, type Timers } from "@kvorum/base";
import { TlsInputError, watchFile } from "@kvorum/net";
import { revokedSerials, type SerialNumbers } from "./revoked-serials.ts";

export class RevocationList {
  readonly #path: string;
  readonly #readFile: () => Buffer;
  readonly #timers: Timers;
  #bytes: Buffer | null = null;
  #serials: SerialNumbers | Promise<SerialNumbers> = [];

  /** The file is read lazily. */
  constructor(path: string, timers: Timers) {
    this.#path = path;
    this.#readFile = watchFile(path);
    this.#timers = timers;
  }

  /**
   * Returns the currently revoked serial numbers, or a promise while the file is being parsed after
   * a change. The promise rejects with a TlsInputError if the file is not a valid CRL.
   * @throws TlsInputError if the file cannot be read
   */
  serials(): SerialNumbers | Promise<SerialNumbers> {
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
  async #read(bytes: Buffer): Promise<SerialNumbers> {
    try {
      const job = revokedSerials(bytes);
      for (;;) {
        const step = job.next();
        if (step.done === true) return step.value;
        await new Promise<void>((resolve) => this.#timers.soon(resolve));
      }
    } catch (cause) {
      const reason = messageOf(cause);
      throw new TlsInputError(`x509: malformed crl in ${this.#path}: ${reason}`, { cause });
    }
  }
}
