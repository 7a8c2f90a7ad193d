import { shareIdentity } from "@kvorum/transport";

/** Thrown by `Queue.push()` and `Queue.add()` if a condition in `if` is false. Nothing was added. */
export class ConditionFailedError extends Error {
  static {
    shareIdentity(ConditionFailedError, "ConditionFailedError");
  }

  override readonly name = "ConditionFailedError";
}
