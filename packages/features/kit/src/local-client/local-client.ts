/** The public client library, connected to the local member without a socket. */

import { SequenceMap } from "@kvorum/base";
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
  return new Etcd(
    hasCredentials
      ? new LocalClient(host, {}, caller)
      : new LocalClient(host, { identity: caller }, null),
  );
}

/**
 * Like `localClient`, but acts as the sender of an HTTP request. Interceptors see the sender's
 * address and headers. The client is also closed when the request is canceled.
 */
export function clientOfCaller(calls: Calls): Etcd {
  const client = new LocalClient(calls.host, calls.caller, null);
  calls.onCancel(() => client.close());
  return new Etcd(client);
}

/**
 * The open clients of each shutdown signal. They share one listener, because a removed listener
 * still references the next one, which would keep every request alive until a full garbage collection.
 */
const openClients = new WeakMap<AbortSignal, SequenceMap<Client>>();
let nextId = 0;

function closedOnAbort(signal: AbortSignal): SequenceMap<Client> {
  const clients = new SequenceMap<Client>();
  signal.addEventListener("abort", () => {
    for (const client of clients.values()) client.close();
  });
  return clients;
}

class LocalClient extends Client {
  readonly #id = nextId++;
  readonly #open: SequenceMap<Client>;

  constructor(host: Host, caller: LocalCaller, credentials: Credentials | null) {
    const connect = async () => {
      await host.ready;
      return new LocalChannel(host, caller);
    };
    super({
      endpoints: ["localhost:0"],
      connect,
      credentials,
      callTimeoutMs: CALL_TIMEOUT_MS,
      clock: host.clock,
      timers: host.timers,
    });
    this.#open = openClients.getOrInsertComputed(host.stopping, closedOnAbort);
    this.#open.set(this.#id, this);
    if (host.stopping.aborted) this.close();
  }

  override close(): void {
    this.#open.take(this.#id);
    super.close();
  }
}
