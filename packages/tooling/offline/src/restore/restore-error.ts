/** The restore cannot be performed as requested. */
export class RestoreError extends Error {
  override readonly name = "RestoreError";
}
