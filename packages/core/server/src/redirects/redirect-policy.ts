/**
 * Decides what an isolated member does with a call. This is the table in
 * docs/decisions/0017-isolated-members.md, which gives the reason for each row.
 */

import type { IsolationState } from "@kvorum/member";

// Times without `_MS` are multiples of `MemberFacts.stepMs`.
/** The delay of a redirect by a member that is behind, which has no election to outlast. */
const BEHIND_DELAY = 0.25;
/** A call is returning once its attempts have arrived for this long. */
export const RETURNING_AGE = 5;
/** A returning call is delayed by this share of its age, so that 100 attempts last three minutes. */
const DELAY_AGE_SHARE = 0.1;
/** Also limits the stay of a returning watch. */
const MAX_DELAY = 30;
/** Between two attempts here, each member of a five-member cluster may delay the call once. */
const DELAYS_PER_CYCLE = 5;
/** The time allowed for a client's backoff and a round trip. */
const TOLERANCE_MS = 400;
/** How long a cut-off member waits for the leader's response to a renewal. */
const RENEWAL_WAIT = 3;
/** The longer wait of a client that would have to log in to reopen its stream. */
const GRACE_TTL_SHARE = 0.2;
const MAX_GRACE_MS = 2000;
/** Round-robin returns a few calls by chance, but not this many, and not this share of all calls. */
const MIN_ADMITTED_CALLS = 2;
const MIN_ADMITTED_SHARE = 0.25;

/** An `early renewal` has a token that this member has not applied yet. */
type LeaseCallKind = "lease lookup" | "renewal" | "early renewal";
export type CallKind = "read" | "write" | "login" | "watch" | LeaseCallKind;

export interface MemberFacts {
  readonly state: IsolationState;
  /** Whether this member would reject a proposal. */
  readonly isOverloaded: boolean;
  /** A tenth of the election timeout, and at least 100 ms. */
  readonly stepMs: number;
}

/** What a connection's calls have shown since the member entered its state. */
export class ConnectionFacts {
  /** Only calls with a deadline are counted, because others cannot be distinguished from retries. */
  callsCount = 0;
  admittedCount = 0;
  /** Whether any unary call was admitted, and whether a login was. */
  hasReturned = false;
  hasLoggedIn = false;
}

export interface ClientFacts extends ConnectionFacts {
  readonly followsRedirects: boolean;
  readonly requiresLeader: boolean;
  /** Whether an earlier stage of this call was admitted. */
  readonly isAdmitted: boolean;
  /** The time since the first attempt of this call. */
  readonly ageMs: number;
  /** The shortest TTL that an authenticated keep-alive stream has renewed, or 0. */
  readonly ttlMs: number;
}

export interface Action {
  /** `admit` serves a call only because its client seems to have no other endpoint. */
  readonly verb: "serve" | "admit" | "redirect";
  /** If set, the call is redirected after this time, unless it has finished. */
  readonly afterMs?: number;
  /** Whether a login avoids waiting for the log if it can, and is retried if it times out. */
  readonly isLocal?: boolean;
}

export function decide(member: MemberFacts, kind: CallKind, client: ClientFacts): Action {
  const { state, stepMs } = member;
  const isBehind = state === "behind";
  const isLocal = isBehind && kind === "login";
  if (state === "connected" || !client.followsRedirects) return { verb: "serve", isLocal };
  if (isBehind && (kind === "renewal" || kind === "lease lookup")) return { verb: "serve" };
  if (kind === "renewal") {
    const graceMs = Math.min(GRACE_TTL_SHARE * client.ttlMs, MAX_GRACE_MS);
    return { verb: "serve", afterMs: Math.max(RENEWAL_WAIT * stepMs, graceMs) };
  }
  const isExempt = kind === "early renewal" || (!isBehind && client.requiresLeader);
  const ageMs = isExempt ? 0 : client.ageMs;
  const isReturning = ageMs >= RETURNING_AGE * stepMs;
  if (kind === "watch") {
    if (client.hasLoggedIn) return { verb: "serve" };
    if (isReturning) return { verb: "admit", afterMs: Math.min(ageMs, MAX_DELAY * stepMs) };
  } else if (isBehind && !(member.isOverloaded && (kind === "write" || kind === "login"))) {
    if (client.isAdmitted) return { verb: "serve", isLocal };
    const minCount = Math.max(MIN_ADMITTED_CALLS, MIN_ADMITTED_SHARE * client.callsCount);
    if (isReturning || client.admittedCount >= minCount) return { verb: "admit", isLocal };
  }
  return { verb: "redirect", afterMs: delayMs(member, ageMs), isLocal };
}

/** The delay of a redirect, for a call whose first attempt was `ageMs` ago. */
export function delayMs({ state, stepMs }: MemberFacts, ageMs = 0): number {
  if (state === "behind" && ageMs < RETURNING_AGE * stepMs) return BEHIND_DELAY * stepMs;
  return Math.min(Math.max(stepMs, DELAY_AGE_SHARE * ageMs), MAX_DELAY * stepMs);
}

/**
 * How soon an identical call must arrive to be taken for a retry.
 * @param mayLeave - whether the client claims to have another endpoint, and has marked this call
 * as a first attempt. A member that is behind then allows only a round trip.
 */
export function retryWindowMs({ state, stepMs }: MemberFacts, keptMs: number, mayLeave: boolean) {
  if (state === "behind" && mayLeave) return keptMs + stepMs;
  return DELAYS_PER_CYCLE * keptMs + TOLERANCE_MS;
}
