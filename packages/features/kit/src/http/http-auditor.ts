/**
 * Lets other extensions write audit records for HTTP requests that the interceptors do not see,
 * because the requests are denied or served without a call to the member.
 */

import {
  type ExtensionHost,
  type HttpExchange,
  type Principal,
  SharedKey,
} from "@kvorum/server/extension";
import type { ByteText } from "@kvorum/store";
import type { Outcome } from "../problems.ts";

export interface HttpSender {
  /** The name of the extension. */
  readonly api: string;
  readonly exchange: HttpExchange;
  /** The sender, if it was authenticated. */
  readonly principal?: Principal | undefined;
}

/** What a request does, for the audit policy and the record. */
export interface AuditedAction {
  readonly verb: "read" | "write" | "auth" | "admin";
  readonly key?: ByteText;
  /** The member that the request applies to. */
  readonly target?: string;
  /** The other arguments of the request. */
  readonly params?: { readonly [name: string]: string };
}

/** The response must wait for this promise, which resolves once the record is durable. */
type ResponseHold = Promise<void> | null;

export interface HttpAuditor {
  denied(sender: HttpSender, httpStatus: number): ResponseHold;
  /**
   * Must be called before the request runs. Returns the function that logs the result, or null if
   * strict mode rejects the request.
   */
  start(
    sender: HttpSender,
    action: AuditedAction,
  ): ((httpStatus: number, outcome?: Outcome) => ResponseHold) | null;
}

export const HTTP_AUDITOR = new SharedKey<HttpAuditor>("HTTP auditor");

/** Returns undefined if the audit log is disabled. */
export function httpAuditorOf(host: Pick<ExtensionHost, "provided">): HttpAuditor | undefined {
  return host.provided(HTTP_AUDITOR)[0];
}
