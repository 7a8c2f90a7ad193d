/** Errors of the plain API, as RFC 9457 problem documents. */

import { codeOfWireError, type ErrorCode, errorTable, GrpcStatus } from "@kvorum/proto";
import { API_PREFIX } from "./limits.ts";

export type Outcome = "did not happen" | "may have happened";

type Kind = readonly [status: number, title: string, advice: string];

/** The codes with a dedicated explanation. Most are also codes of the gRPC error table. */
// biome-ignore format: one line per code
const kinds = {
  BadRequest: [400, "Malformed request", "Correct the parameter, header or field that the detail names."],
  FutureRev: [400, "Revision is in the future", "The cluster has not reached this revision."],
  TimeUnknown: [400, "Time is unknown", "Use a revision, or another member. A member knows times only from when it first ran with its data and with --enable-revision-times."],
  UserEmpty: [401, "Credentials are required", "Auth is enabled. Send a Bearer token from POST /api/v1/login, Basic credentials, or a client certificate."],
  AuthFailed: [401, "Wrong user name or password", "Check the credentials."],
  InvalidAuthToken: [401, "Token is invalid or expired", "Get a new token from POST /api/v1/login."],
  AuthOldRevision: [401, "Token predates a change of users or roles", "Get a new token from POST /api/v1/login."],
  PermissionDenied: [403, "Permission denied", "No role of the user allows this. Conditions and previous=true also need read permission. For a partly readable range, add permitted=true."],
  ReadOnly: [403, "API is read-only", "The member runs with --plain-api-read-only."],
  ForeignOrigin: [403, "Request comes from another origin", "Name the page's origin in --cors to allow it."],
  KeyNotFound: [404, "Key not found", "The key does not exist at this revision."],
  LeaseNotFound: [404, "Lease not found", "The lease has expired, was revoked, or never existed."],
  LockNotHeld: [404, "Lock is not held", "The lock was already released, or its lease has expired."],
  RevisionNotFound: [404, "Revision not found", "Revision 1 is the empty store. A later one may not exist yet, or this member may not have applied it."],
  RouteNotFound: [404, "Route not found", "GET /api/v1/openapi.json lists the routes."],
  MethodNotAllowed: [405, "Method not allowed", "The Allow header lists the methods of this route."],
  TransactionFailed: [409, "Transaction conditions failed", "Nothing was written. Add an else branch to get status 200 instead."],
  LockBusy: [409, "Lock is held by another client", "Retry, or set wait to queue for the lock."],
  Compacted: [410, "History is compacted", "Read the current state again and continue from its revision."],
  RevisionAhead: [410, "Revision is ahead of the cluster", "The cluster may have been restored from a backup. Read the current state again and continue from its revision."],
  PreconditionFailed: [412, "Precondition failed", "Nothing was written. Read the current state and retry."],
  RequestTooLarge: [413, "Request is too large", "The limit is --max-request-bytes."],
  ResponseTooLarge: [413, "Response is too large", "Read large ranges in pages with GET /api/v1/range, and large revisions with GET /api/v1/watch."],
  UnknownHost: [421, "Host is not allowed", "Add the name to --host-whitelist, or enable TLS or auth."],
  TooManyRequests: [429, "Member is overloaded", "Retry after the delay in Retry-After."],
  NoLeader: [503, "Cluster has no leader", "Retry after the delay in Retry-After. Reads with stale=true work without quorum."],
  TooStale: [503, "Member is out of contact with the leader", "Retry on another member, or raise maxStale."],
  Stopped: [503, "Member is shutting down", "Retry on another member."],
  Unavailable: [503, "Request cannot be served now", "Retry after the delay in Retry-After, or on another member."],
  MemberUnreachable: [502, "Other member is unreachable", "This member must reach the other one at its advertised client URLs, and trust its certificate. Otherwise, send the request to that member directly."],
  QuotaExceeded: [507, "Prefix quota is exceeded", "Delete keys under the prefix, or raise the limit that the detail names in --limits-file."],
  NoSpace: [507, "Database quota is exceeded", "Delete keys, compact, defragment, and then disarm the NOSPACE alarm."],
} as const satisfies { readonly [code: string]: Kind };

export type ProblemCode = keyof typeof kinds | ErrorCode;

/** A kind of problem. Features define their own, and list them in their `ApiFeature`. */
export interface ProblemType {
  readonly code: string;
  readonly status: number;
  readonly title: string;
  /** What the caller should do about it. */
  readonly advice: string;
}

export interface ProblemOptions {
  readonly outcome?: Outcome;
  /**
   * Whether the problem comes from a failed call to the member. If so, the interceptors have
   * already seen the error.
   */
  readonly isFromCall?: boolean;
  /** Additional members of the document. */
  readonly members?: { readonly [name: string]: unknown };
  readonly headers?: { readonly [name: string]: string };
}

export class Problem extends Error {
  override readonly name = "Problem";
  readonly type: ProblemType;
  readonly code: string;
  readonly status: number;
  readonly outcome: Outcome;
  readonly options: ProblemOptions;

  constructor(kind: ProblemCode | ProblemType, detail?: string, options: ProblemOptions = {}) {
    const type = typeof kind === "string" ? typeOf(kind) : kind;
    const { code, status, title } = type;
    super(detail ?? title);
    this.type = type;
    this.code = code;
    this.outcome = options.outcome ?? "did not happen";
    // Clients retry a 503 unconditionally, so that status is reserved for requests that had no
    // effect.
    this.status = status === 503 && this.outcome === "may have happened" ? 504 : status;
    this.options = options;
  }

  /** Whether the same request may succeed later. */
  get isTransient(): boolean {
    return this.status === 429 || this.status === 503 || this.status === 504;
  }

  /** Returns a copy with additional members. */
  with(members: NonNullable<ProblemOptions["members"]>): Problem {
    return new Problem(this.type, this.message, {
      ...this.options,
      members: { ...this.options.members, ...members },
    });
  }

  toJSON(): object {
    return {
      type: `${API_PREFIX}/problems/${this.code}`,
      title: this.type.title,
      status: this.status,
      detail: this.message,
      code: this.code,
      outcome: this.outcome,
      ...this.options.members,
    };
  }
}

export const badRequest = (detail: string): Problem => new Problem("BadRequest", detail);

export function isProblem(error: unknown, ...codes: readonly ProblemCode[]): error is Problem {
  return error instanceof Problem && codes.includes(error.code as ProblemCode);
}

/** Returns the built-in type with this code, if there is one. */
export function findProblemType(code: string): ProblemType | undefined {
  const isKnown = Object.hasOwn(kinds, code) || Object.hasOwn(errorTable, code);
  return isKnown ? typeOf(code as ProblemCode) : undefined;
}

/** The start of the error message of a write that exceeds the quota of a prefix. */
export const QUOTA_EXCEEDED = "etcdserver: prefix quota exceeded";

interface CallError {
  readonly status: number;
  readonly message: string;
  readonly code: ErrorCode | undefined;
  readonly detail?: string | undefined;
}

/** Like `problemOfCall`, for an error that a client or another member received. */
export function problemOfWireError(
  status: number,
  message: string,
  kind: "read" | "write",
): Problem {
  return problemOfCall({ status, message, code: codeOfWireError(message) }, kind);
}

/**
 * Converts the error of a failed gRPC call to a Problem. A failed read never has an effect,
 * regardless of the error.
 */
export function problemOfCall(
  { status, message, code, detail }: CallError,
  kind: "read" | "write",
): Problem {
  const known =
    code ?? (message.startsWith(QUOTA_EXCEEDED) ? "QuotaExceeded" : fallbackCodes[status]);
  const ofWrite = code ? errorTable[code].outcome : known ? "did not happen" : "may have happened";
  const outcome = kind === "read" ? "did not happen" : ofWrite;
  return new Problem(
    known ?? "Unavailable",
    detail === undefined ? message : `${message}: ${detail}`,
    { outcome, isFromCall: true },
  );
}

/** For errors that are not in the table, such as a rejection by an interceptor. */
const fallbackCodes: { readonly [status: number]: ProblemCode } = {
  [GrpcStatus.InvalidArgument]: "BadRequest",
  [GrpcStatus.PermissionDenied]: "PermissionDenied",
  [GrpcStatus.ResourceExhausted]: "TooManyRequests",
  [GrpcStatus.Unavailable]: "Unavailable",
};

const httpStatuses: { readonly [grpcStatus: number]: number } = {
  [GrpcStatus.InvalidArgument]: 400,
  [GrpcStatus.OutOfRange]: 400,
  [GrpcStatus.Unimplemented]: 400,
  [GrpcStatus.NotFound]: 404,
  [GrpcStatus.FailedPrecondition]: 409,
  [GrpcStatus.ResourceExhausted]: 429,
};

/** The codes of the gRPC error table whose gRPC status is misleading. */
const statusOverrides: { readonly [Code in ErrorCode]?: number } = {
  NoPasswordUser: 401,
  NotEnoughStarted: 409,
  NotSupportedForLearner: 503,
  PasswordTooLong: 400,
};

function typeOf(code: ProblemCode): ProblemType {
  const [status, title, advice] = kindOf(code);
  return { code, status, title, advice };
}

function kindOf(code: ProblemCode): Kind {
  if (Object.hasOwn(kinds, code)) return kinds[code as keyof typeof kinds];
  const { status, text } = errorTable[code as ErrorCode];
  const httpStatus = statusOverrides[code as ErrorCode] ?? httpStatuses[status] ?? 503;
  const title = text.replace(/^etcdserver: /, "");
  const advice =
    httpStatus === 503 ? kinds.Unavailable[2] : "Retrying the same request will not help.";
  return [httpStatus, title[0]!.toUpperCase() + title.slice(1), advice];
}
