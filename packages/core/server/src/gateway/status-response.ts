/** Converts gRPC statuses to HTTP statuses and JSON error bodies. docs/spec/http.md 8. */

import { GrpcStatus } from "@kvorum/proto";
import { escapeForStream } from "./proto-to-json.ts";

const httpStatuses: readonly number[] = [
  200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401,
];

/** Maps a gRPC status to an HTTP status. Unknown codes map to 500. */
export function httpStatusOf(status: number): number {
  return httpStatuses[status] ?? httpStatuses[GrpcStatus.Internal]!;
}

/** `{"code":5,"message":"Not Found"}` */
export function errorBody(status: number, message: string): string {
  return `{"code":${status},"message":${JSON.stringify(message)}}`;
}

/** The last line of a stream that failed, newline included. */
export function errorLine(status: number, message: string): string {
  return `{"error":${escapeForStream(errorBody(status, message))}}\n`;
}

/** Sanitizes a message for use as an HTTP header value, which may contain only printable ASCII. */
export function headerText(message: string): string {
  return message.replaceAll(/[^\x20-\x7e]/g, "?");
}
