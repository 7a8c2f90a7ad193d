/** `--join-delete-user`: removes the root access that a member needed only to join. */

import { localClient } from "@kvorum/feature-kit/local-client";
import type { ExtensionHost } from "@kvorum/server/extension";
import { auth, ClientError, pause } from "@kvorum/transport";
import type { Flags } from "./flags.ts";
import { waitLogger } from "./join-error.ts";
import { RETRY_INTERVAL_MS } from "./limits.ts";

/** Returns when the user does not exist, or when the member is shutting down. */
export async function deleteTemporaryUser(host: ExtensionHost<Flags>): Promise<void> {
  const { clock, flags, log, replica, stopping, timers } = host;
  const name = flags["join-user"];
  const logWait = waitLogger(log, clock, "waiting to delete the temporary user");
  const { client } = localClient(host, "system");
  try {
    for (; !stopping.aborted; await pause(RETRY_INTERVAL_MS, stopping, timers)) {
      // The promotion may not be applied here yet.
      if (replica.status().isLearner) continue;
      try {
        if (!(await client.unary(auth.userList, {})).users.includes(name)) return;
        await client.unary(auth.userDelete, { name });
        log.info("deleted the temporary user", { user: name });
        return;
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (!stopping.aborted) logWait(error.message);
      }
    }
  } finally {
    client.close();
  }
}
