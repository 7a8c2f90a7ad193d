/**
 * Type declarations for the parts of fs-native-extensions that this package uses. The module ships
 * no types.
 */
declare module "fs-native-extensions" {
  /**
   * Acquires an exclusive open file description lock on the whole file. Returns false if the lock
   * is already held.
   */
  export function tryLock(descriptor: number): boolean;
  export function unlock(descriptor: number): void;
}
