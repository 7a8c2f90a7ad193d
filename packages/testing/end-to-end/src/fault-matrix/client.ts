/** The operations that the matrix needs from each kind of client. */

export const PASSWORD = "secret";
export const CALL_TIMEOUT_MS = 5000;

export interface MatrixClient {
  /** Both reject after CALL_TIMEOUT_MS. */
  put(key: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  /** Reports the key's version for each event. Settles if the watch is closed. */
  watch(key: string, onVersion: (version: number) => void): Promise<unknown>;
  /** Grants a lease, attaches `key` to it, and keeps renewing it. */
  lease(key: string, ttlSeconds: number): Promise<unknown>;
  /** Waits for a lock with the last lease. */
  lock(name: string, signal: AbortSignal): Promise<unknown>;
  /** Cleans up after a canceled `lock`, if the manual requires that of this client's users. */
  withdraw?(name: string): Promise<unknown>;
  /**
   * Starts using all endpoints. Until then, a client uses only the impaired member if it can, so that
   * its streams meet the fault in every run.
   */
  spread?(): Promise<unknown>;
  close?(): void;
}
