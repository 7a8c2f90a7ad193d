/** Reports requests denied by the HTTP layer to the audit log. */

import type { ExtensionHost, HttpExchange, Principal } from "@kvorum/server/extension";
import type { Caller } from "../data/calls.ts";
import { reportDenial } from "../denial-topic.ts";
import type { Problem } from "../problems.ts";

/** @param caller - null if the request failed before or during authentication. */
export async function auditProblem(
  host: ExtensionHost,
  exchange: HttpExchange,
  { status: httpStatus, options }: Problem,
  caller: Caller | null,
  api = "plain-api",
): Promise<void> {
  if ((httpStatus !== 401 && httpStatus !== 403) || options.isFromCall === true) return;
  const principal = caller === null ? undefined : await principalOf(host, caller);
  reportDenial(host, { api, exchange, httpStatus, principal });
}

async function principalOf(host: ExtensionHost, caller: Caller): Promise<Principal | undefined> {
  const { identity } = caller;
  if (typeof identity === "object") return { user: identity.user, auth: identity.auth ?? "basic" };
  const access = await host.replica.accessOf(caller);
  return access !== null && "user" in access ? { user: access.user, auth: "token" } : undefined;
}
