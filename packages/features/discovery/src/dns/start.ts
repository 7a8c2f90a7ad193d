import { isIP } from "node:net";
import { type ExtensionHost, processHeap, type ServerConfig } from "@kvorum/server/extension";
import { counter, createMetrics, gauge } from "@kvorum/telemetry";
import { declareListenerPort } from "../member/listener-ports.ts";
import { sharedCatalog } from "../member/shared-catalog.ts";
import { clientFilter } from "./client-filter.ts";
import type { Flags } from "./flags.ts";
import { SKYDNS_HEAP_FRACTION } from "./limits.ts";
import { Responder } from "./responder.ts";
import { type DnsSettings, parseSettings } from "./settings.ts";
import { SkydnsFeed } from "./skydns-feed.ts";
import { Forwarder } from "./transport/forwarder.ts";
import { listen } from "./transport/listen.ts";
import { TcpConnections } from "./transport/tcp-listener.ts";
import { CatalogIndex } from "./zones/catalog-index.ts";
import { CatalogZone } from "./zones/catalog-zone.ts";
import { addressOfReverseName } from "./zones/reverse-name.ts";
import { SkydnsZone } from "./zones/skydns-zone.ts";

// biome-ignore format: one line per metric
const metricTable = {
  responses: counter("kvorum_dns_responses_total", "DNS responses.", "protocol", "rcode"),
  truncated: counter("kvorum_dns_truncated_total", "UDP responses with the TC bit set."),
  dropped: counter("kvorum_dns_dropped_total", "DNS messages that got no response, and TCP connections that were rejected."),
  connections: gauge("kvorum_dns_tcp_connections", "Open DNS connections."),
  evicted: counter("kvorum_dns_tcp_evictions_total", "DNS connections that were closed because of a connection limit."),
  unreadable: gauge("kvorum_dns_skydns_invalid_keys", "Keys in the SkyDNS zones whose values are ignored."),
};

export async function start(host: ExtensionHost<Flags>): Promise<void> {
  const settings = parseSettings(host);
  const metrics = createMetrics(host.metrics, metricTable);
  const index = new CatalogIndex(sharedCatalog(host).view);
  const apex = {
    serverAddresses: serverAddresses(settings, host.config),
    ttl: settings.ttlSeconds,
    revision: () => host.replica.revision,
  };
  const domains = settings.domains.map((name) => new CatalogZone(index, { ...apex, name }));
  const skydnsZones = settings.skydnsZones.map((name) => new SkydnsZone({ ...apex, name }));
  const zoneBytes = processHeap().limitBytes * SKYDNS_HEAP_FRACTION;
  const feeds = skydnsZones.map((zone) => new SkydnsFeed(host, zone, zoneBytes));
  for (const feed of feeds) host.run("follow a SkyDNS zone", () => feed.run());
  metrics.unreadable.readFrom(() => feeds.reduce((sum, feed) => sum + feed.unreadable.size, 0));

  const isAllowed = clientFilter(settings.allowed);
  const { maxStaleMs } = settings;
  const recursor =
    settings.recursors.length === 0 ? null : new Forwarder(settings.recursors, host.timers);
  host.onStop(() => recursor?.close());
  const responder = new Responder({
    recursor,
    maxUdpBytes: settings.maxUdpBytes,
    zones: [...domains, ...skydnsZones],
    reverse(labels) {
      const address = addressOfReverseName(labels);
      if (address === null) return null;
      return index.view.isLoaded ? domains[0]!.reverse(address) : "SERVFAIL";
    },
    isAllowed,
    isFresh: () =>
      host.failure === null && (maxStaleMs === 0 || host.replica.leaderSilenceMs <= maxStaleMs),
    isIsolated: () => host.failure !== null || !index.view.isLoaded || host.replica.isIsolated,
    random: Math.random,
    onResponse(protocol, rcode, isTruncated) {
      metrics.responses.child(protocol, rcode).increment();
      if (isTruncated) metrics.truncated.increment();
    },
    onError: (error) => host.reportFailure("query", error),
  });

  const connections = new TcpConnections(() => metrics.evicted.increment());
  metrics.connections.readFrom(() => connections.size);
  for (const address of settings.addresses) {
    const listener = await listen(address, {
      responder,
      connections,
      isAllowed,
      timers: host.timers,
      runSliced: host.runSliced,
      onDropped: () => metrics.dropped.increment(),
    });
    host.onStop(() => listener.close());
    declareListenerPort(host, listener.port);
    host.log.info("serving DNS", {
      address: `${isIP(address.host) === 6 ? `[${address.host}]` : address.host}:${listener.port}`,
      protocols: address.protocols,
      zones: [...settings.domains, ...settings.skydnsZones],
    });
  }
}

/**
 * Returns the addresses of the name server. A wildcard listener has no specific address, so the
 * advertised addresses are used instead.
 */
function serverAddresses({ addresses }: DnsSettings, config: ServerConfig): string[] {
  const specific = (hosts: readonly string[]): string[] => [
    ...new Set(hosts.filter((host) => isIP(host) !== 0 && !/^[0.:]+$/.test(host))),
  ];
  const bound = specific(addresses.map(({ host }) => host));
  return bound.length > 0 ? bound : specific(config.advertiseClientUrls.map((url) => url.hostname));
}
