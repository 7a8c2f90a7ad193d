/** Reads the settings that a member reports for comparison. */

import { adminMethod } from "@kvorum/feature-kit";
import { type Client, ClientError } from "@kvorum/transport";
import { SETTINGS_CALL, type SettingsReport } from "./settings-call.ts";

/** Returns undefined if the member does not have the call, or the user is not root. */
export async function readComparedSettings(
  client: Client,
): Promise<SettingsReport["settings"] | undefined> {
  try {
    return (await client.unary(adminMethod<SettingsReport>(SETTINGS_CALL, "read"), {})).settings;
  } catch (error) {
    if (error instanceof ClientError) return undefined;
    throw error;
  }
}
