/**
 * What a member and the gRPC proxy need to handle a token that expires during a Watch stream.
 *
 * Go's client resumes its watches if the stream fails. With a password it logs in first, but with a
 * fixed token it would lose them all. A stream is therefore closed only if its token is a renewed
 * one, which a client got by logging in while it already had a token. Go's client does that before
 * every stream. The token itself records this, because another member may have served the login.
 */

import { errorTable } from "./errors.ts";

interface Call {
  metadata(name: string): string | undefined;
}

/** Precedes the 16 random letters of a renewed simple token. */
export const RENEWED_TOKEN_PREFIX = "re";
/** The first claim of a renewed JWT. */
export const RENEWED_TOKEN_CLAIM = { renewed: true } as const;
/** Matches either mark. The second is `{"renewed":true` in base64url. */
const RENEWED_TOKEN = /^re[A-Za-z]{16}\.|^[\w-]+\.eyJyZW5ld2VkIjp0cnVl/;

/** Whether a watch's cancel reason means that a new token may be accepted. */
export function isStaleTokenReason(cancelReason: string): boolean {
  return [errorTable.InvalidAuthToken, errorTable.AuthOldRevision].some(({ text }) =>
    cancelReason.endsWith(text),
  );
}

/**
 * Whether an Authenticate call comes from a client that already has a token. Go's client 3.4 logs in
 * on a separate connection without its token, so all of its logins are treated as repeated.
 */
export function isRepeatedLogin(call: Call): boolean {
  const version = call.metadata("client-api-version");
  if (version === "3.4" && isGoClient(call)) return true;
  return version !== undefined && Boolean(call.metadata("token"));
}

export function isRenewedToken(token: string): boolean {
  return RENEWED_TOKEN.test(token);
}

/** Whether the caller is Go's client, and has no token that could be outdated on its next stream. */
export function resumesWithLogin(call: Call): boolean {
  const token = call.metadata("token") ?? call.metadata("authorization") ?? "";
  return isGoClient(call) && (token === "" || isRenewedToken(token));
}

/** Whether the caller is etcd's Go client. */
export function isGoClient(call: Call): boolean {
  return (
    call.metadata("client-api-version") !== undefined &&
    call.metadata("user-agent")?.includes("grpc-go/") === true
  );
}
