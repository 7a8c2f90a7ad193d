/**
 * The serial numbers that a CRL file takes back, read again when the file changes.
 * docs/spec/peer-protocol.md 11. As in etcd, a match of the serial alone refuses, and nobody checks
 * the list's signature or age: the file is the operator's word.
 */

import type { Timers } from "@kvorum/base";
import { TlsInputError, watchFile } from "@kvorum/net";
import { revokedSerials, type SerialNumbers } from "./revoked-serials.ts";

export class RevocationList {
  readonly #path: string;
  readonly #readFile: () => Buffer;
  readonly #timers: Timers;
  #bytes: Buffer | null = null;
  #serials: SerialNumbers | Promise<SerialNumbers> = [];

  /** The file itself is read when it is asked for. */
  constructor(path: string, timers: Timers) {
    this.#path = path;
    this.#readFile = watchFile(path);
    this.#timers = timers;
  }

  /**
   * The revoked numbers as of now; a promise while the file is being read after a change. Rejects with a TlsInputError where it is no CRL.
   * @throws TlsInputError where the file cannot be read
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
          // It stays, and tells everybody who asks.
        },
      );
    }
    return this.#serials;
  }

  /** In slices: a list may be long. */
  async #read(bytes: Buffer): Promise<SerialNumbers> {
    try {
      const job = revokedSerials(bytes);
      for (;;) {
        const step = job.next();
        if (step.done === true) return step.value;
        await new Promise<void>((resolve) => this.#timers.soon(resolve));
      }
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new TlsInputError(`x509: malformed crl in ${this.#path}: ${reason}`, { cause });
    }
  }
}
