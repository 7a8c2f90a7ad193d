/** Reads the callers of a member that tracks usage. */

import { type Client, ClientError } from "@kvorum/client";
import {
  adminMethod,
  CALLERS_CALL,
  type CallersReport,
  type CallerUsage,
} from "@kvorum/feature-kit";

/** Returns undefined if tracking is off, the user is not root, or the member does not respond. */
export async function readCallers(client: Client): Promise<readonly CallerUsage[] | undefined> {
  try {
    return (await client.unary(adminMethod<CallersReport>(CALLERS_CALL, "read"), {})).callers;
  } catch (error) {
    if (error instanceof ClientError) return undefined;
    throw error;
  }
}
