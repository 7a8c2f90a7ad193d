/** The public client library, connected to the local member without a socket. */

import { onAbortUntil } from "@kvorum/base/system";
import { Etcd } from "@kvorum/library";
import type { ExtensionHost, Identity, LocalCaller } from "@kvorum/server/extension";
import { Client, type Credentials } from "@kvorum/transport";
import type { Calls } from "../calls/calls.ts";
import { LocalChannel } from "./local-channel.ts";

/**
 * The timeout for a call. It is longer than the member's request timeout, because the member's
 * error is more specific.
 */
const CALL_TIMEOUT_MS = 30_000;

type Host = Pick<ExtensionHost, "clock" | "openCall" | "ready" | "stopping" | "timers">;

/**
 * Returns a client that acts as `caller`: an identity that needs no authentication, or credentials
 * that the member verifies. Calls wait until the member is ready. The client is closed when
 * shutdown starts; close it yourself if you stop using it earlier.
 */
export function localClient(host: Host, caller: Identity | Credentials): Etcd {
  const hasCredentials = typeof caller === "object" && "kind" in caller;
  return hasCredentials
    ? createClient(host, {}, caller)
    : createClient(host, { identity: caller }, null);
}

/**
 * Like `localClient`, but acts as the sender of an HTTP request. Interceptors see the sender's
 * address and headers. The client is also closed when the request is canceled.
 */
export function clientOfCaller({ host, caller, signal }: Calls): Etcd {
  const etcd = createClient(host, caller, null);
  closeOnAbort(etcd.client, signal);
  return etcd;
}

function createClient(host: Host, caller: LocalCaller, credentials: Credentials | null): Etcd {
  const client = new Client({
    endpoints: ["localhost:0"],
    connect: async () => {
      await host.ready;
      return new LocalChannel(host, caller);
    },
    credentials,
    callTimeoutMs: CALL_TIMEOUT_MS,
    clock: host.clock,
    timers: host.timers,
  });
  closeOnAbort(client, host.stopping);
  return new Etcd(client);
}

function closeOnAbort(client: Pick<Client, "close" | "closing">, signal: AbortSignal): void {
  onAbortUntil(signal, client.closing, () => client.close());
}
