/** Syncs a file on the thread pool while it is being written, so that the final sync is short. */

interface SyncableFile {
  /** Must not call back synchronously. */
  syncAsync(callback: (error: Error | null) => void): void;
}

const STEP_BYTES = 16 << 20;

export class BackgroundSync {
  readonly #file: SyncableFile;
  readonly #stepBytes: number;
  #syncedBytes = 0;
  #running: Promise<void> | null = null;
  /** The OS reports a writeback error only once, so a later sync would miss it. */
  #error: Error | null = null;

  constructor(file: SyncableFile, stepBytes = STEP_BYTES) {
    this.#file = file;
    this.#stepBytes = stepBytes;
  }

  /**
   * Reports the file's size, and starts a sync after each step. A writer that awaits the result stays
   * at most two steps ahead of the disk. A failed sync is reported by `finish`.
   */
  async wrote(sizeBytes: number): Promise<void> {
    if (sizeBytes - this.#syncedBytes < this.#stepBytes) return;
    if (this.#running !== null) await this.#running;
    else {
      this.#syncedBytes = sizeBytes;
      this.#start();
    }
  }

  /** Makes all writes durable. Rejects if this sync or any earlier one has failed. */
  async finish(): Promise<void> {
    await this.#running;
    if (this.#error === null) this.#start();
    await this.#running;
    if (this.#error !== null) throw this.#error;
  }

  /** Resolves when no sync is running, so that the file may be closed. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#running;
  }

  #start(): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#file.syncAsync((error) => {
      this.#error ??= error;
      this.#running = null;
      resolve();
    });
    this.#running = promise;
  }
}
