/**
 * Decides whether an HTTP message may start to take memory from a budget. "HTTP buffers" in
 * docs/spec/overload.md has the resulting table.
 */

import {
  EVENT_FACTOR,
  MEDIUM_MESSAGE_BYTES,
  NEW_CLIENT_FACTOR,
  RESERVE_SHARE,
  SMALL_MESSAGE_BYTES,
} from "../limits.ts";

/** An upload, a response, a page of a response, or a batch of watch events. */
export interface HttpMessage {
  /** `unsized` is a read whose size is known only after it has run. Most of them are small. */
  readonly kind: "sized" | "unsized" | "event";
  /** The size, or an estimate of the largest size. */
  readonly bytes: number;
}

/** The state of a budget, as it applies to one message. */
export interface BudgetState {
  readonly maxBytes: number;
  /** All memory that messages hold, including `reserveBytes`. */
  readonly heldBytes: number;
  /** The memory of the messages that started in the reserve. */
  readonly reserveBytes: number;
  /** Whether other messages are ahead of this one in the queue. */
  readonly isBehindOthers: boolean;
  /** Whether the client's address holds no memory. */
  readonly isNewAddress: boolean;
}

/** Where a message starts. `exempt` starts although there is no capacity for it. */
export type Admission = "budget" | "reserve" | "exempt" | "wait";

/** A message starts if any memory is free, so one of any size fits. */
export function decideAdmission({ kind, bytes }: HttpMessage, state: BudgetState): Admission {
  const { maxBytes, heldBytes, reserveBytes } = state;
  if (heldBytes < maxBytes && !state.isBehindOthers) return "budget";
  // Slow clients in the reserve must not take the capacity of watchers and new addresses.
  const outsideReserveBytes = heldBytes - reserveBytes;
  if (kind === "event" && outsideReserveBytes < EVENT_FACTOR * maxBytes) return "budget";
  if (state.isNewAddress && outsideReserveBytes < NEW_CLIENT_FACTOR * maxBytes) return "budget";
  if (bytes < SMALL_MESSAGE_BYTES) return "exempt";
  const mayUseReserve = kind !== "sized" || bytes < MEDIUM_MESSAGE_BYTES;
  return mayUseReserve && reserveBytes < RESERVE_SHARE * maxBytes ? "reserve" : "wait";
}
