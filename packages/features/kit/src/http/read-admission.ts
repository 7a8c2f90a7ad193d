/** Lets a feature limit the HTTP reads that make no call to the member, and so pass no interceptor. */

import { SharedKey } from "@kvorum/server/extension";
import type { Calls } from "../calls/calls.ts";
import { principalOf } from "./auditing.ts";
import type { HttpSender } from "./http-auditor.ts";

export interface ReadAdmission {
  /**
   * Resolves when the read may run, with the function that records the size of its response.
   * @param signal - aborted if the request is canceled.
   * @throws Problem
   */
  admit(sender: HttpSender, signal: AbortSignal): Promise<(responseBytes: number) => void>;
  /** Records the bytes by which a response exceeded the responses of its calls, and its extra keys. */
  charge(sender: HttpSender, extraBytes: number, extraKeys?: number): void;
}

export const READ_ADMISSION = new SharedKey<ReadAdmission>("read admission");

/** Marks the local calls of a route that rate limits must not delay. */
export const ESSENTIAL_METADATA = "kvorum-essential";

/** Counts keys that a request has read from the index as if one of its calls had returned them. */
export async function chargeRead(
  { api, exchange, calls }: Pick<HttpSender, "api" | "exchange"> & { readonly calls: Calls },
  bytes: number,
  keys: number,
): Promise<void> {
  const [admission] = calls.host.provided(READ_ADMISSION);
  admission?.charge(
    { api, exchange, principal: await principalOf(calls.host, calls.caller) },
    bytes,
    keys,
  );
  calls.receivedBytes += bytes;
}
