/** Reports requests to the audit log if no call to the member represents them. */

import type { ExtensionHost, HttpExchange, Principal } from "@kvorum/server/extension";
import type { Caller, Calls } from "../calls/calls.ts";
import { Problem } from "../problems.ts";
import { type AuditedAction, httpAuditorOf } from "./http-auditor.ts";

/**
 * Logs the problem if it is a denial by the HTTP layer.
 * @param caller - null if the request failed before or during authentication.
 */
export async function auditProblem(
  host: ExtensionHost,
  { api, exchange, caller }: { api: string; exchange: HttpExchange; caller: Caller | null },
  problem: Problem,
): Promise<void> {
  const auditor = httpAuditorOf(host);
  if (auditor === undefined || !isHttpDenial(problem)) return;
  const principal = caller === null ? undefined : await principalOf(host, caller);
  await auditor.denied({ api, exchange, principal }, problem.status);
}

/**
 * Runs `handle` and logs its result as `action`. Denials are left to `auditProblem`.
 * @throws Problem Unavailable if strict mode rejects the request.
 */
export async function auditRequest<Reply extends { readonly status: number } | null>(
  { api, exchange, calls }: { api: string; exchange: HttpExchange; calls: Calls },
  action: AuditedAction,
  handle: () => Promise<Reply> | Reply,
): Promise<Reply> {
  const auditor = httpAuditorOf(calls.host);
  if (auditor === undefined) return await handle();
  const principal = await principalOf(calls.host, calls.caller);
  const finish = auditor.start({ api, exchange, principal }, action);
  if (finish === null) throw new Problem("Unavailable", "the audit log cannot be written");
  try {
    const reply = await handle();
    await finish(reply?.status ?? 200);
    return reply;
  } catch (error) {
    if (!(error instanceof Problem)) await finish(500, "may have happened");
    else if (!isHttpDenial(error)) await finish(error.status, error.outcome);
    throw error;
  }
}

/** The interceptors have already logged a denial that comes from a call to the member. */
function isHttpDenial({ status, options }: Problem): boolean {
  return [401, 403, 421].includes(status) && options.isFromCall !== true;
}

export async function principalOf(
  host: ExtensionHost,
  caller: Caller,
): Promise<Principal | undefined> {
  const { identity } = caller;
  if (typeof identity === "object") return { user: identity.user, auth: identity.auth ?? "basic" };
  const access = await host.replica.accessOf(caller);
  return access !== null && "user" in access ? { user: access.user, auth: "token" } : undefined;
}
