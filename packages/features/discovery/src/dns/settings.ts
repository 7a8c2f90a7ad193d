/** Parses the values of the DNS flags. */

import { isIP } from "node:net";
import { ValueError } from "@kvorum/base";
import { type HostPort, parseAddress } from "@kvorum/catalog/settings";
import type { ExtensionSettings } from "@kvorum/server/extension";
import type { Flags } from "./flags.ts";
import { MAX_UDP_BYTES, MIN_UDP_BYTES } from "./limits.ts";

const DEFAULT_DOMAIN = "kvorum.internal";
/** Loopback, and the private ranges of RFC 1918 and RFC 4193. */
export const DEFAULT_NETWORKS = [
  "127.0.0.0/8",
  "10.0.0.0/8",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "::1",
  "fc00::/7",
];
/** Leaves space for the longest generated name, `<node>.node.<dc>`. */
const MAX_DOMAIN_LENGTH = 120;
const MAX_TTL_SECONDS = 2 ** 31 - 1;

export interface ListenAddress {
  readonly protocols: readonly ("udp" | "tcp")[];
  readonly host: string;
  readonly port: number;
}

export interface Network {
  readonly address: string;
  readonly prefixLength: number;
}

export interface DnsSettings {
  readonly addresses: readonly ListenAddress[];
  /** The domains in lower case, without a trailing dot. PTR records use the first domain. */
  readonly domains: readonly string[];
  readonly skydnsZones: readonly string[];
  readonly allowed: readonly Network[];
  readonly ttlSeconds: number;
  /** 0 means no limit. */
  readonly maxStaleMs: number;
  readonly maxUdpBytes: number;
  readonly recursors: readonly HostPort[];
}

/** @throws ValueError that names the flag. */
export function parseSettings({ flags }: Pick<ExtensionSettings<Flags>, "flags">): DnsSettings {
  const or = (given: readonly string[], defaults: string[]) =>
    given.length > 0 ? given : defaults;
  const domains = parseZones("dns-domain", or(flags["dns-domain"], [DEFAULT_DOMAIN]));
  const skydnsZones = parseZones("dns-skydns-zone", flags["dns-skydns-zone"]);
  const both = skydnsZones.find((zone) => domains.includes(zone));
  if (both !== undefined)
    throw new ValueError(`${both} cannot be both a --dns-domain and a --dns-skydns-zone`);
  const ttlSeconds = flags["dns-ttl"] / 1000;
  if (!Number.isInteger(ttlSeconds) || ttlSeconds < 0 || ttlSeconds > MAX_TTL_SECONDS) {
    throw new ValueError("--dns-ttl must be a whole number of seconds, such as 5s");
  }
  if (flags["dns-max-stale"] < 0) throw new ValueError("--dns-max-stale must not be negative");
  const maxUdpBytes = flags["dns-max-udp-bytes"];
  if (maxUdpBytes < MIN_UDP_BYTES || maxUdpBytes > MAX_UDP_BYTES)
    throw new ValueError(`--dns-max-udp-bytes must be from ${MIN_UDP_BYTES} to ${MAX_UDP_BYTES}`);
  return {
    addresses: flags["listen-dns-urls"].map(parseListenUrl),
    maxUdpBytes,
    recursors: flags["dns-recursor"].map(parseRecursor),
    domains,
    skydnsZones,
    allowed: or(flags["dns-allow"], DEFAULT_NETWORKS).map(parseNetwork),
    ttlSeconds,
    maxStaleMs: flags["dns-max-stale"],
  };
}

function parseListenUrl(text: string): ListenAddress {
  const match = /^(?:(dns|udp|tcp):\/\/)?(?:\[(.+)]|([^:]+)):(\d{1,5})$/.exec(text.trim());
  const [, scheme = "dns", ipv6, name = "", port] = match ?? [];
  const host = ipv6 ?? (name === "localhost" ? "127.0.0.1" : name);
  if (isIP(host) === 0 || Number(port) > 65_535) {
    throw new ValueError(
      `invalid --listen-dns-urls entry "${text}": expected dns://, udp:// or tcp:// with an IP address and a port, such as dns://127.0.0.1:8600`,
    );
  }
  const protocols = (["udp", "tcp"] as const).filter((one) => scheme === "dns" || scheme === one);
  return { protocols, host, port: Number(port) };
}

function parseRecursor(text: string): HostPort {
  const address = parseAddress(text.trim());
  if (address !== null && isIP(address.host) !== 0)
    return { host: address.host, port: address.port || 53 };
  throw new ValueError(
    `invalid --dns-recursor "${text}": expected an IP address with an optional port, such as 10.0.0.2:53`,
  );
}

function parseZones(flag: string, texts: readonly string[]): string[] {
  const names = texts.map((text) => {
    const name = text.trim().replace(/^\.|\.$/g, "");
    if (name.length <= MAX_DOMAIN_LENGTH && /^[\w-]{1,63}(?:\.[\w-]{1,63})*$/.test(name))
      return name.toLowerCase();
    throw new ValueError(
      `invalid --${flag} "${text}": expected a domain name of at most ${MAX_DOMAIN_LENGTH} characters`,
    );
  });
  return [...new Set(names)];
}

export function parseNetwork(text: string): Network {
  const [, address = "", length] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(text.trim()) ?? [];
  const maxLength = isIP(address) === 6 ? 128 : 32;
  const prefixLength = length === undefined ? maxLength : Number(length);
  if (isIP(address) !== 0 && prefixLength <= maxLength) return { address, prefixLength };
  throw new ValueError(
    `invalid --dns-allow entry "${text}": expected an IP address or a network, such as 10.0.0.0/8`,
  );
}
