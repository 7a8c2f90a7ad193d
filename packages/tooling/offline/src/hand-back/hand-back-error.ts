/** The data cannot be handed back. The message is meant for the user. */
export class HandBackError extends Error {
  override readonly name = "HandBackError";
}
