/** An expected failure, with a message for the operator. */
export class BackupError extends Error {
  override readonly name: string = "BackupError";
}

/** An object of the archive that is missing or corrupt. */
export interface Damage {
  readonly object: string;
  /** A sentence that starts with the object's name. */
  readonly message: string;
  readonly isMissing: boolean;
}

/** An object of the archive is missing or corrupt. The destination itself works. */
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

/** Awaits `work`. If it rejects with an ObjectError, returns that error instead of throwing it. */
export async function orObjectError<Result>(work: Promise<Result>): Promise<Result | ObjectError> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof ObjectError) return error;
    throw error;
  }
}
