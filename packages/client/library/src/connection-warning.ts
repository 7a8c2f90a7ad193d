import { warnOnce } from "@kvorum/base/options";
import type { Client } from "@kvorum/transport";

/**
 * Makes the client emit one process warning if it fails to make its first connection. Call it before
 * retrying without a limit, which would otherwise hide a wrong address or CA from the application.
 */
export function warnIfNeverConnected(client: Client): void {
  client.onNeverConnected(({ message }) =>
    warnOnce(`the etcd client has never connected, and keeps retrying: ${message}`),
  );
}
