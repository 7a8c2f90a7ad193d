/**
 * Errors of `/v2/keys`, with their codes, messages and HTTP statuses. The errors in this file arise
 * from request parsing, authorization and the cluster. The v2 store defines its errors separately.
 * See docs/spec/v2-api.md 8.
 */

import { bytesToLatin1, utf8ToBytes } from "@kvorum/base";
import { type ErrorCode, errorTable, type RequestError } from "@kvorum/proto";
import {
  type ByteText,
  byteTextJson,
  KeyspaceError,
  keyspaceErrors,
  USER_ROOT,
} from "@kvorum/store";
import type { HttpExchange } from "../http/exchange.ts";

const requestErrors = {
  unauthorized: { code: 110, message: "The request requires user authentication" },
  previousValueRequired: { code: 201, message: "PrevValue is Required in POST form" },
  ttlNotANumber: { code: 202, message: "The given TTL in POST form is not a number" },
  indexNotANumber: { code: 203, message: "The given index in POST form is not a number" },
  invalidField: { code: 209, message: "Invalid field" },
  invalidForm: { code: 210, message: "Invalid POST form" },
  refreshValue: { code: 211, message: "Value provided on refresh" },
  refreshTtlRequired: { code: 212, message: "A TTL must be provided on refresh" },
  raftInternal: { code: 300, message: "Raft Internal Error" },
} as const;

const statuses: { readonly [code: number]: number } = {
  100: 404,
  101: 412,
  102: 403,
  105: 412,
  108: 403,
  110: 401,
  300: 500,
};

/**
 * HTTP statuses for exceeded limits. The v2 API has no error codes for these failures, so clients
 * can distinguish them only by status and cause.
 */
export const limitStatuses: { readonly [Code in ErrorCode]?: number } = {
  RequestTooLarge: 413,
  MemoryExhausted: 503,
  NoSpace: 507,
  V2StoreFull: 507,
};

/** Thrown for a request that is rejected before it reaches the v2 store. */
export class KeyRequestError extends Error {
  override readonly name = "KeyRequestError";
  readonly kind: keyof typeof requestErrors;
  readonly reason: ByteText;

  constructor(kind: keyof typeof requestErrors, reason: ByteText) {
    super(`${requestErrors[kind].message} (${reason})`);
    this.kind = kind;
    this.reason = reason;
  }
}

export function respondKeyError(
  exchange: HttpExchange,
  error: KeyRequestError | KeyspaceError | RequestError,
): void {
  if (error instanceof KeyspaceError) {
    const { code, message } = keyspaceErrors[error.kind];
    respond(exchange, { code, message, reason: causeOf(error.reason), index: error.index });
  } else if (error instanceof KeyRequestError) {
    respond(exchange, { ...requestErrors[error.kind], reason: error.reason, index: 0 });
  } else {
    const isTimeout = error.code === "ContextDeadlineExceeded";
    const reason = isTimeout ? errorTable.Timeout.text : error.message;
    respond(
      exchange,
      { ...requestErrors.raftInternal, reason, index: 0 },
      limitStatuses[error.code],
    );
  }
}

/** Responds to a request that an interceptor rejected. */
export function respondRejection(exchange: HttpExchange, httpStatus: number, reason: string): void {
  const bytes = bytesToLatin1(utf8ToBytes(reason));
  respond(exchange, { ...requestErrors.raftInternal, reason: bytes, index: 0 }, httpStatus);
}

/** Strips the internal root prefix, so that paths appear as users know them. */
function causeOf(reason: ByteText): ByteText {
  return reason.startsWith(USER_ROOT) ? reason.slice(USER_ROOT.length) : reason;
}

function respond(
  exchange: HttpExchange,
  error: { code: number; message: string; reason: ByteText; index: number },
  status = statuses[error.code] ?? 400,
): void {
  const cause = error.reason === "" ? "" : `,"cause":${byteTextJson(error.reason)}`;
  exchange.setHeader("Content-Type", "application/json");
  exchange.setHeader("X-Etcd-Index", String(error.index));
  exchange.respond(
    status,
    `{"errorCode":${error.code},"message":"${error.message}"${cause},"index":${error.index}}\n`,
  );
}
