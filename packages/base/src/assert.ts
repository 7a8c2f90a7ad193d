/**
 * Bugs and corruption: the two kinds of trouble after which a member stops rather than serve
 * doubt. Requests that fail and an environment that fails are not reported through this file.
 */

/** A broken invariant: a bug in this program, or damage that reached memory. */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Stored bytes that differ from what was written. */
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
 * Throws an AssertionError unless the condition holds. Stays on in production. Where requests pass,
 * a message with values in it belongs behind `if (!condition) assert(false, ...)`: as an argument it
 * is put together each time.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** The end of an exhaustive switch: fails to compile while a case is missing. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable case ${String(value)}`);
}
