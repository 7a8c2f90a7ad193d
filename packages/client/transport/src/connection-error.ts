/** Errors for network failures. Each error includes the address of the endpoint that failed. */

import { addressText, type Endpoint } from "./endpoint.ts";
import { shareIdentity } from "./shared-identity.ts";

/**
 * Describes why a member could not be reached. This error appears as the `cause` of a
 * `ClientError`, and it wraps the underlying error as its own `cause`.
 */
export class ConnectionError extends Error {
  static {
    shareIdentity(ConnectionError, "ConnectionError");
  }

  override readonly name = "ConnectionError";
  /** The `host:port` or socket path of each endpoint involved. */
  readonly addresses: readonly string[];
  /** The Node.js code of the underlying error, such as `ECONNREFUSED`, if it has one. */
  readonly code: string | undefined;

  /** @internal */
  constructor(message: string, addresses: readonly string[], cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.addresses = addresses;
    this.code = codeOf(cause);
  }
}

/**
 * Describes a failure on one endpoint. The message starts with `summary`, such as "cannot connect
 * to", followed by the address.
 */
export function connectionError(
  summary: string,
  endpoint: Endpoint,
  failure?: unknown,
): ConnectionError {
  const address = addressText(endpoint);
  if (failure === undefined) return new ConnectionError(`${summary} ${address}`, [address]);
  const cause = rootCause(failure);
  return new ConnectionError(`${summary} ${address}: ${messageOf(cause)}`, [address], cause);
}

/** Combines the failures of several endpoints into one error. */
export function combineConnectionErrors(errors: readonly ConnectionError[]): ConnectionError {
  if (errors.length === 1) return errors[0]!;
  return new ConnectionError(
    errors.map(({ message }) => message).join("; "),
    errors.flatMap(({ addresses }) => addresses),
    new AggregateError(errors, "no endpoint is reachable"),
  );
}

/** Node.js errors may come from another realm, for example under Jest, so they are duck-typed. */
type ErrorShape = Partial<Pick<AggregateError, "message" | "cause" | "errors">> & {
  code?: unknown;
};

/** Unwraps the gRPC-style wrappers around a system error. */
function rootCause(failure: unknown): unknown {
  const { cause } = Object(failure) as ErrorShape;
  return cause === undefined ? failure : rootCause(cause);
}

function messageOf(failure: unknown): string {
  const { message, errors } = Object(failure) as ErrorShape;
  // A host name with several addresses fails with an AggregateError that has no message.
  return message || errors?.map(messageOf).join(", ") || String(failure);
}

function codeOf(failure: unknown): string | undefined {
  const { code, errors } = Object(failure) as ErrorShape;
  return typeof code === "string" ? code : errors?.map(codeOf).find((one) => one !== undefined);
}
