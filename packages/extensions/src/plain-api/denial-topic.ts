/**
 * Lets other extensions write audit records for HTTP requests that they deny before making any call
 * to the member.
 */

import type { ExtensionHost, HttpExchange, Principal } from "@kvorum/server/extension";

export interface Denial {
  /** The name of the extension. */
  readonly api: string;
  readonly exchange: HttpExchange;
  readonly httpStatus: number;
  /** The sender, if it was authenticated. */
  readonly principal?: Principal | undefined;
}

export type DenialListener = (denial: Denial) => void;

export const DENIALS_TOPIC = "audit/denials";

/**
 * Reports a denial to the audit log, if it is enabled. Denials that come from a call to the member
 * are already logged.
 */
export function reportDenial(host: Pick<ExtensionHost, "provided">, denial: Denial): void {
  for (const listener of host.provided(DENIALS_TOPIC) as DenialListener[]) listener(denial);
}
