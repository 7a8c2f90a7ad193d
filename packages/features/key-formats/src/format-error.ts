/** A file is not in the format that was assumed, but the user can select another way to read it. */
export class FormatError extends Error {}

/** A valid file has more structure than flat keys and values. */
export class StructureError extends FormatError {}

/** Returns the error's message and the other ways to read the file, as the caller's interface names them. */
export function withAdvice(error: Error, names: { flatten: string; asKey: string }): string {
  const cause = error.cause instanceof FormatError ? error.cause : error;
  let { message } = error;
  if (cause instanceof StructureError)
    message += ` For a key per nested value of a single document, use ${names.flatten}.`;
  if (cause instanceof FormatError)
    message += ` To store the whole file as one value, use ${names.asKey}.`;
  return message;
}
