/**
 * A member's listeners, one per address in the listen flags. If an address is listed with both a
 * plaintext and a TLS URL, one listener serves both. docs/spec/http.md 1.
 */

import { isIPv6 } from "node:net";
import { Scheduler } from "@kvorum/base";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import type { ServerConfig } from "../config/server-config.ts";
import { isSecureUrl, type ServerUrl, unixSocketPath } from "../config/server-url.ts";
import type { MemberTls } from "../tls/create-tls.ts";
import type { ServerSide } from "../tls/server-side.ts";
import {
  ClientListener,
  type ClientListenerOptions,
  type ListenAddress,
} from "./client-listener.ts";
import { HeldConnections } from "./held-connections.ts";
import type { IoThreads } from "./threads/io-threads.ts";

const MAX_PORT = 65_535;
/**
 * Maximum number of connections held until the member starts serving. The limit is lower if file
 * descriptors are scarce.
 */
const MAX_HELD = 1024;

export interface Listeners {
  readonly peer: readonly ClientListener[];
  readonly client: readonly ClientListener[];
  readonly clientHttp: readonly ClientListener[];
  readonly metrics: readonly ClientListener[];
  readonly all: readonly ClientListener[];
  /**
   * Returns the bound port of each --listen-client-urls entry, in order, with 0 for a Unix socket.
   */
  clientPorts(): readonly number[];
}

/**
 * Creates the listeners without binding them.
 * @throws Error for an invalid port
 */
export function createListeners(
  config: ServerConfig,
  tls: Pick<MemberTls, "client" | "peer">,
  maxConnections: number,
  threads: IoThreads | null = null,
): Listeners {
  const isPortShared = config.socketReusePort;
  const maxCount = Math.min(MAX_HELD, Math.ceil(maxConnections / 2));
  const scheduler = Scheduler.of({ clock: systemClock, timers: unreferencedTimers });
  const held = new HeldConnections({ maxCount, scheduler });
  const limits = { maxConnections, isPortShared, held };
  const listen = (urls: readonly ServerUrl[], side: ServerSide | null): OfUrls =>
    listenersOf(urls, side, limits);
  const peer = listen(config.listenPeerUrls, tls.peer);
  const client = listenersOf(config.listenClientUrls, tls.client, { ...limits, threads });
  const clientHttp = listen(config.listenClientHttpUrls, tls.client);
  const metrics = listen(config.listenMetricsUrls, tls.client);
  return {
    peer: peer.listeners,
    client: client.listeners,
    clientHttp: clientHttp.listeners,
    metrics: metrics.listeners,
    all: [peer, client, clientHttp, metrics].flatMap(({ listeners }) => listeners),
    clientPorts: () => client.ofEach.map((listener) => listener.port),
  };
}

interface OfUrls {
  readonly listeners: readonly ClientListener[];
  /** The listener of each URL. */
  readonly ofEach: readonly ClientListener[];
}

/** @throws Error for an invalid port */
export function listenersOf(
  urls: readonly ServerUrl[],
  side: ServerSide | null,
  limits: Pick<ClientListenerOptions, "maxConnections" | "isPortShared" | "held" | "threads">,
): OfUrls {
  const groups = new Map<string, ServerUrl[]>();
  for (const [index, url] of urls.entries()) {
    // The OS assigns a different port to each URL with port 0.
    const address = url.port === "0" ? String(index) : (unixSocketPath(url) ?? url.host);
    const group = groups.get(address);
    if (group === undefined) groups.set(address, [url]);
    else group.push(url);
  }
  const byUrl = new Map<ServerUrl, ClientListener>();
  const listeners = [...groups.values()].map((group) => {
    const listener = new ClientListener({
      address: {
        ...toAddress(group[0]!),
        isIpv4Only: urls.some(({ hostname, port }) => port === group[0]!.port && isIPv6(hostname)),
        isIpv6Only:
          isIPv6(group[0]!.hostname) &&
          urls.some(
            ({ hostname, port }) =>
              port !== "0" && port === group[0]!.port && hostname === "0.0.0.0",
          ),
      },
      ...limits,
      tls: group.some(isSecureUrl) ? side : null,
      servesPlain: !group.every(isSecureUrl),
    });
    for (const url of group) byUrl.set(url, listener);
    return listener;
  });
  return { listeners, ofEach: urls.map((url) => byUrl.get(url)!) };
}

/** As in Go, `localhost` binds to the IPv4 loopback address. */
function toAddress(url: ServerUrl): ListenAddress {
  const path = unixSocketPath(url);
  const port = Number(url.port);
  if (path === null && !(port <= MAX_PORT)) {
    throw new Error(`listen tcp: address ${url.port}: invalid port`);
  }
  return {
    url: url.text,
    host: url.hostname === "localhost" ? "127.0.0.1" : url.hostname,
    port,
    path,
  };
}
