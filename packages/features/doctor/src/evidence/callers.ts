/** Reads the callers of a member that tracks usage. */

import {
  adminMethod,
  CALLERS_CALL,
  type CallersReport,
  type CallerUsage,
} from "@kvorum/feature-kit";
import { type Client, ClientError } from "@kvorum/transport";

/** Returns undefined if tracking is off, the user is not root, or the member does not respond. */
export async function readCallers(client: Client): Promise<readonly CallerUsage[] | undefined> {
  try {
    return (await client.unary(adminMethod<CallersReport>(CALLERS_CALL, "read"), {})).callers;
  } catch (error) {
    if (error instanceof ClientError) return undefined;
    throw error;
  }
}
