/**
 * Errors for bugs and data corruption. A member or a feature stops on these errors, rather than
 * serve data that may be wrong. Failed requests and environment failures are reported elsewhere.
 */

/** A violated invariant, caused by a bug or by corrupt data that reached memory. */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** A violated invariant of an optional feature. It stops that feature instead of the member. */
export class FeatureAssertionError extends Error {
  override readonly name = "FeatureAssertionError";
}

/** Thrown if stored bytes differ from the bytes that were written. */
export class CorruptionError extends Error {
  override readonly name = "CorruptionError";
  /** The corrupt file, or the name of the store that holds the bytes. */
  readonly file: string;
  /** Byte offset of the corruption in the file, or -1 if it is unknown. */
  readonly offset: number;
  /** The backend key of the corrupt record, if only one record is affected. */
  readonly key: Uint8Array | null;

  constructor(message: string, where: { file: string; offset: number; key?: Uint8Array }) {
    super(`${message} (${where.file}${where.offset >= 0 ? ` at offset ${where.offset}` : ""})`);
    this.file = where.file;
    this.offset = where.offset;
    this.key = where.key ?? null;
  }
}

/**
 * Throws an AssertionError if `condition` is false. Enabled in production. On hot paths, avoid
 * building an interpolated message on every call by writing `if (!condition) assert(false, ...)`.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/**
 * Like `assert`, for the state of an optional feature. Clients may see `message`, so it must not
 * contain keys or values.
 */
export function assertFeature(condition: boolean, message: string): asserts condition {
  if (!condition) throw new FeatureAssertionError(message);
}
