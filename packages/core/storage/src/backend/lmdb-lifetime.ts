/**
 * Tracks whether a backend is usable. A backend becomes unusable when it is closed or when LMDB
 * first reports an error. After that, every call throws.
 */

import { StorageError } from "../errors.ts";
import { engineFailure, isEngineError } from "./engine-failure.ts";
import type { LmdbStoreFiles } from "./lmdb-store-files.ts";

export class LmdbLifetime {
  /** Closed or failed. */
  isUnusable = false;
  readonly #files: LmdbStoreFiles;
  readonly #onFailure: (error: StorageError) => void;
  #failure: StorageError | null = null;

  /** @param onFailure - called once with the backend's fatal error. */
  constructor(files: LmdbStoreFiles, onFailure: (error: StorageError) => void) {
    this.#files = files;
    this.#onFailure = onFailure;
  }

  /** The backend's fatal error, or null. */
  get failure(): StorageError | null {
    return this.#failure;
  }

  /** @throws StorageError `closed` */
  assertUsable(): void {
    if (!this.isUnusable) return;
    throw new StorageError("closed", {
      action: "use the closed or failed store",
      path: this.#files.path,
      cause: this.#failure ?? undefined,
    });
  }

  close(): void {
    this.isUnusable = true;
  }

  fail(error: StorageError): void {
    if (this.#failure !== null) return;
    this.#failure = error;
    this.isUnusable = true;
    this.#files.suspect();
    this.#onFailure(error);
  }

  /**
   * Returns the error that a failed read should throw. Corruption errors and errors thrown by a
   * scan callback are returned unchanged. Only LMDB errors are fatal to the backend.
   */
  readFailure(error: unknown): unknown {
    if (!isEngineError(error)) return error;
    const failure = engineFailure("read", this.#files.path, error);
    this.fail(failure);
    return failure;
  }
}
