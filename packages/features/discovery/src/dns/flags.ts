import { flag } from "@kvorum/server/extension";
import { layoutFlags } from "../member/flags.ts";

const GROUP = "DNS";

// biome-ignore format: one line per flag
export const dnsFlags = {
  "listen-dns-urls": flag(GROUP, "repeated", [], "Serve the service catalog over DNS, such as on dns://127.0.0.1:8600 (UDP and TCP). udp:// and tcp:// select one protocol."),
  "dns-domain": flag(GROUP, "repeated", [], "The domain of the catalog's names. Repeatable. Default: kvorum.internal."),
  "dns-allow": flag(GROUP, "repeated", [], "The networks whose clients may query. They can see every listing, even with auth enabled. Default: loopback and private ranges."),
  "dns-ttl": flag(GROUP, "duration", 0, "How long resolvers may cache the catalog's records and negative responses."),
  "dns-max-stale": flag(GROUP, "duration", 0, "Respond with SERVFAIL after this long without contact with a leader. 0 serves the last known state indefinitely."),
  "dns-max-udp-bytes": flag(GROUP, "uint", 8192, "The largest UDP response to a client that offers a buffer of that size with EDNS0. 1232 avoids IP fragmentation and limits amplification."),
  "dns-recursor": flag(GROUP, "repeated", [], "A resolver, as IP or IP:PORT, for names outside the served zones and for the targets of CNAME records. Repeatable; tried in order."),
  "dns-skydns-zone": flag(GROUP, "repeated", [], "Serve this zone from the keys under /skydns, as CoreDNS's etcd plugin does. Repeatable."),
};

export const flags = { ...layoutFlags, ...dnsFlags };

export type Flags = typeof flags;
