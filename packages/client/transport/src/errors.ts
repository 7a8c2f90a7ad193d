/**
 * The errors that callers see. Only this module maps a server's status and message to a `code`. The
 * rest of the client compares `code`. Messages match etcd's Go client: plain text for the errors
 * that etcd defines for its clients, and `rpc error: code = ... desc = ...` for all other errors.
 */

import {
  codeOfWireError,
  type ErrorCode,
  errorTable,
  GrpcStatus,
  grpcStatusName,
} from "@kvorum/proto";
import { ConnectionError } from "./connection-error.ts";
import { shareIdentity } from "./shared-identity.ts";

/** Errors with the `etcdserver:` prefix that etcd's Go client does not map. */
const UNMAPPED: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "UnknownMethod",
  "LeaderTransferTimeout",
]);

/**
 * Identifies why a call failed: either an etcd error, such as `PermissionDenied`, or a client-side
 * error.
 */
export type ClientErrorCode = ErrorCode | "NoEndpoints" | "ClientClosed" | "Other";

/**
 * The error of a failed call. `message` and `code` match etcd's. After a network failure, `cause` is a
 * `ConnectionError`, whose address and reason also appear in `toString()` and `stack`.
 */
export class ClientError extends Error {
  static {
    shareIdentity(ClientError, "ClientError");
  }

  override readonly name = "ClientError";
  /** Why the call failed. `"Other"` is an error that etcd does not define; see `status` and `description`. */
  readonly code: ClientErrorCode;
  /** The gRPC status code, such as 14 for Unavailable. */
  readonly status: number;
  /** The server's message without the `rpc error:` prefix, or the reason for a timeout. */
  readonly description: string;
  /**
   * Whether the operation may have been applied. Retrying is safe if the value is `"did not
   * happen"`.
   */
  readonly outcome: "did not happen" | "may have happened";

  constructor(options: {
    code: ClientErrorCode;
    status: number;
    description: string;
    message: string;
    outcome: "did not happen" | "may have happened";
    cause?: unknown;
  }) {
    super(options.message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = options.code;
    this.status = options.status;
    this.description = options.description;
    this.outcome = options.outcome;
    if (this.cause instanceof ConnectionError && this.stack !== undefined) {
      // Many loggers print only the stack.
      const { message } = this;
      this.stack = this.stack.replace(message, () => this.#summary());
    }
  }

  /** Returns the name and message, followed by the address and reason of a network failure. */
  override toString(): string {
    return `${this.name}: ${this.#summary()}`;
  }

  #summary(): string {
    const { message, cause } = this;
    return cause instanceof ConnectionError ? `${message} (${cause.message})` : message;
  }
}

/** Formats a status as Go does. */
export function statusText(status: number, description: string): string {
  return `rpc error: code = ${grpcStatusName(status)} desc = ${description}`;
}

/** Creates the error for a status and message received from a server. */
export function errorFromStatus(options: {
  status: number;
  description: string;
  isSent: boolean;
  cause?: unknown;
}): ClientError {
  const { status, description } = options;
  const code = codeOfWireError(description) ?? "Other";
  const isPlain = code !== "Other" && description.startsWith("etcdserver: ") && !UNMAPPED.has(code);
  // Only a server's validation returns InvalidArgument, as for a value that violates a schema.
  const outcome =
    !options.isSent || (code === "Other" && status === GrpcStatus.InvalidArgument)
      ? "did not happen"
      : code === "Other"
        ? "may have happened"
        : errorTable[code].outcome;
  return new ClientError({
    code,
    status,
    description,
    message: isPlain ? description : statusText(status, description),
    outcome,
    ...(options.cause === undefined ? {} : { cause: options.cause }),
  });
}

/** Returns a copy of `error` with the outcome "may have happened". */
export function withUnknownOutcome(error: ClientError): ClientError {
  const { code, status, description, message, cause } = error;
  return new ClientError({
    code,
    status,
    description,
    message,
    cause,
    outcome: "may have happened",
  });
}

/** Creates the error for an expired deadline. `reason` says what the call was waiting for. */
export function deadlineError(options: {
  isSent: boolean;
  reason: string;
  cause?: unknown;
}): ClientError {
  return new ClientError({
    code: "ContextDeadlineExceeded",
    status: GrpcStatus.DeadlineExceeded,
    description: options.reason,
    message: errorTable.ContextDeadlineExceeded.text,
    outcome: options.isSent ? "may have happened" : "did not happen",
    cause: options.cause,
  });
}

/** Creates the error for a client that was closed before or during the call. */
export function closedError(isSent: boolean): ClientError {
  const description = "the client connection is closing";
  return new ClientError({
    code: "ClientClosed",
    status: GrpcStatus.Canceled,
    description,
    message: statusText(GrpcStatus.Canceled, `grpc: ${description}`),
    outcome: isSent ? "may have happened" : "did not happen",
  });
}

/** Creates the error for a call whose signal was aborted. */
export function canceledError(isSent: boolean, cause?: unknown): ClientError {
  return new ClientError({
    code: "ContextCanceled",
    status: GrpcStatus.Canceled,
    description: errorTable.ContextCanceled.text,
    message: errorTable.ContextCanceled.text,
    outcome: isSent ? "may have happened" : "did not happen",
    cause,
  });
}
