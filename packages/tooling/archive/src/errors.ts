/** An expected failure, with a message for the operator. */
export class BackupError extends Error {
  override readonly name: string = "BackupError";
}

/** An object of the archive that is missing, corrupt or unreadable. */
export interface Damage {
  readonly object: string;
  /** A sentence that starts with the object's name. */
  readonly message: string;
  readonly isMissing: boolean;
  /** See `UnreadableError`. */
  readonly isUnreadable?: true;
}

/** An object of the archive is missing, corrupt or unreadable. The destination itself works. */
export class ObjectError extends BackupError {
  override readonly name = "ObjectError";
  readonly object: string;
  /** The error as a plain value, which can be sent to another process. */
  readonly damage: Damage;

  /** @param problem - completes a sentence that starts with the object's name. */
  constructor(object: string, problem: string) {
    super(`${object} ${problem}`);
    this.object = object;
    this.damage = { object, message: this.message, isMissing: problem.startsWith("is missing") };
  }
}

/**
 * The destination denies access to one object, for example because it is in Glacier. The object may
 * be intact, and another host may be able to read it.
 */
export class UnreadableError extends ObjectError {
  override readonly damage: Damage;

  constructor(object: string, reason: string) {
    super(object, `is unreadable: ${reason}`);
    this.damage = { object, message: this.message, isMissing: false, isUnreadable: true };
  }
}

/** None of the private keys decrypts an object. */
export class DecryptionError extends BackupError {
  override readonly name = "DecryptionError";
}

/** Whether the error depends on this host's permissions or keys, and not on the archive's contents. */
export const isDenied = (error: unknown): error is UnreadableError | DecryptionError =>
  error instanceof UnreadableError || error instanceof DecryptionError;

/** Awaits `work`. If it rejects with an ObjectError, returns that error instead of throwing it. */
export async function orObjectError<Result>(work: Promise<Result>): Promise<Result | ObjectError> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof ObjectError) return error;
    throw error;
  }
}
