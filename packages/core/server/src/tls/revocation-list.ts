/**
 * The serial numbers revoked by a CRL file, reloaded when the file changes.
 * docs/spec/peer-protocol.md 11. The signatures and ages of its lists are not checked, because the
 * file is trusted as operator input.
 */

import { messageOf, runInSlices, type Timers } from "@kvorum/base";
import { TlsInputError, watchFile } from "@kvorum/net";
import {
  type CrlFault,
  type CrlFile,
  type RevokedSerials,
  revokedSerials,
} from "./revoked-serials.ts";

const NO_LISTS: CrlFile = { lists: [], faults: [] };

export class RevocationList {
  readonly #path: string;
  readonly #readFile: () => Buffer;
  readonly #timers: Timers;
  readonly #onFault: (fault: CrlFault) => void;
  #bytes: Buffer | null = null;
  #serials: CrlFile | Promise<CrlFile> = NO_LISTS;
  #lastUsable = NO_LISTS;
  /** The last file without a malformed list, or else the first. It also applies while there is one. */
  #lastIntact = NO_LISTS;

  /**
   * The file is read lazily.
   * @param onFault - called for each malformed list that does not make the whole file unusable,
   *   each time the file is parsed
   */
  constructor(path: string, timers: Timers, onFault: (fault: CrlFault) => void) {
    this.#onFault = onFault;
    this.#path = path;
    this.#readFile = watchFile(path);
    this.#timers = timers;
  }

  /** The serial numbers as of the last time that the file was usable. Does not read the file. */
  get lastUsable(): RevokedSerials {
    return this.#lastUsable;
  }

  /** Updates `lastUsable`, unless the file is unusable. The handshakes report that. */
  async refresh(): Promise<void> {
    try {
      await this.serials();
    } catch (error) {
      if (!(error instanceof TlsInputError)) throw error;
    }
  }

  /**
   * Reads the file at startup, when there is no earlier file to fall back on. A file that cannot
   * be opened is tolerated, because every certificate is rejected until it appears.
   * @throws TlsInputError if the entries of a list are unreadable
   */
  async load(): Promise<void> {
    let reading: CrlFile | Promise<CrlFile>;
    try {
      reading = this.serials();
    } catch (error) {
      if (error instanceof TlsInputError) return;
      throw error;
    }
    const skipped = (await reading).faults.find(({ isSkipped }) => isSkipped);
    if (skipped !== undefined) throw this.#malformed(skipped.reason);
  }

  /**
   * Returns the currently revoked serial numbers, or a promise while the file is being parsed after
   * a change. The promise rejects with a TlsInputError if the first list is malformed.
   * @throws TlsInputError if the file cannot be read
   */
  serials(): CrlFile | Promise<CrlFile> {
    const bytes = this.#readFile();
    if (bytes !== this.#bytes) {
      const reading: Promise<CrlFile> = this.#read(bytes).then((file) => {
        const serials =
          file.faults.length === 0
            ? file
            : { ...file, lists: [...file.lists, ...this.#lastIntact.lists] };
        if (this.#serials !== reading) return serials;
        if (file.faults.length === 0 || this.#lastIntact === NO_LISTS) this.#lastIntact = file;
        this.#serials = this.#lastUsable = serials;
        return serials;
      });
      this.#bytes = bytes;
      this.#serials = reading;
      reading.catch(() => {
        // The rejected promise stays cached and reports the error to every caller.
      });
    }
    return this.#serials;
  }

  /** Parses the list incrementally, because it may be long. */
  async #read(bytes: Buffer): Promise<CrlFile> {
    try {
      const file = await runInSlices(revokedSerials(bytes), { timers: this.#timers });
      for (const fault of file.faults) this.#onFault(fault);
      return file;
    } catch (cause) {
      throw this.#malformed(messageOf(cause), cause);
    }
  }

  #malformed(reason: string, cause?: unknown): TlsInputError {
    return new TlsInputError(`x509: malformed crl in ${this.#path}: ${reason}`, { cause });
  }
}
