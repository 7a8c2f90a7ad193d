/** `--health-check-allow`: the addresses that probes may connect to. */

import { canonicalIp } from "@kvorum/net";

/** A range of addresses of one family. An IPv4-mapped IPv6 address is treated as IPv4. */
interface Network {
  readonly first: bigint;
  readonly last: bigint;
  readonly isIpv4: boolean;
}

interface Entry extends Network {
  readonly firstPort: number;
  readonly lastPort: number;
}

/**
 * Addresses that give access to the member's host or its cloud credentials. An allow list entry for
 * a wider network, such as 0.0.0.0/0, does not allow these addresses.
 */
const RESTRICTED: readonly (readonly [kind: string, network: string])[] = [
  ["a loopback", "127.0.0.0/8"],
  ["a loopback", "::1"],
  ["an unspecified", "0.0.0.0/8"],
  ["an unspecified", "::"],
  ["a link-local", "169.254.0.0/16"],
  ["a link-local", "fe80::/10"],
  ["a cloud metadata", "100.100.100.200"],
  ["a cloud metadata", "fd00:ec2::254"],
  ["an IPv4-compatible", "::/96"],
  ["a NAT64", "64:ff9b::/96"],
];

const FLAG = "--health-check-allow";

export class AllowList {
  readonly #entries: readonly Entry[];
  readonly #restricted: readonly (Network & { readonly kind: string })[];

  /** @throws if an entry is not `ADDRESS[/BITS][:PORT[-PORT]]`. */
  constructor(entries: readonly string[]) {
    this.#entries = entries.map((text) => parseEntry(text.trim()));
    this.#restricted =
      entries.length === 0 ? [] : RESTRICTED.map(([kind, text]) => ({ kind, ...parseEntry(text) }));
  }

  /**
   * Returns why a probe must not connect to an IP address and port, or null if the connection is
   * allowed.
   *
   * @param memberPorts - the ports that members listen on. Such a port is allowed only by an entry
   *   that names exactly that port.
   */
  denial(ip: string, port: number, memberPorts: ReadonlySet<number>): string | null {
    const address = parseNetwork(ip, undefined);
    if (address === null) return `${ip} is not an IP address`;
    const target = `${address.isIpv4 ? canonicalIp(ip) : `[${canonicalIp(ip)}]`}:${port}`;
    let entries = this.#entries.filter(
      (entry) => contains(entry, address) && port >= entry.firstPort && port <= entry.lastPort,
    );
    if (entries.length === 0) return `${target} is not in ${FLAG}`;
    const restricted = this.#restricted.find((network) => contains(network, address));
    if (restricted !== undefined) entries = entries.filter((entry) => contains(restricted, entry));
    if (entries.length === 0)
      return `${target} is ${restricted?.kind} address, which needs a separate entry in ${FLAG}`;
    if (memberPorts.has(port) && !entries.some((entry) => entry.firstPort === entry.lastPort))
      return `members listen on port ${port}, so ${target} needs an entry for exactly that port in ${FLAG}`;
    return null;
  }
}

function contains(outer: Network, inner: Network): boolean {
  return outer.isIpv4 === inner.isIpv4 && outer.first <= inner.first && inner.last <= outer.last;
}

function parseEntry(text: string): Entry {
  const [, ip = text, bits, from, to = from] =
    /^(\[.*\]|[\d.]+|.*(?=\/))(?:\/(\d{1,3}))?(?::(\d{1,5})(?:-(\d{1,5}))?)?$/.exec(text) ?? [];
  const network = parseNetwork(ip, bits);
  const [firstPort, lastPort] = [Number(from ?? 1), Number(to ?? 65_535)];
  if (network === null || firstPort < 1 || firstPort > lastPort || lastPort > 65_535)
    throw new Error(
      `"${text}" is not an IP address or network with optional ports, such as 10.1.0.0/16:8000-8999 or [fd00::7]:80`,
    );
  return { ...network, firstPort, lastPort };
}

function parseNetwork(text: string, bits: string | undefined): Network | null {
  const ip = canonicalIp(text);
  if (ip === null) return null;
  const isIpv4 = !ip.includes(":");
  const width = text.includes(":") ? 128 : 32;
  const hostBits = width - Number(bits ?? width);
  if (hostBits < 0 || (isIpv4 && hostBits > 32)) return null;
  const mask = (1n << BigInt(hostBits)) - 1n;
  const value = isIpv4 ? join(ip.split(".").map(Number), 8n) : join(ipv6Groups(ip), 16n);
  return { first: value & ~mask, last: value | mask, isIpv4 };
}

function ipv6Groups(ip: string): number[] {
  const [head = [], tail = []] = ip
    .split("::")
    .map((part) => (part === "" ? [] : part.split(":").map((group) => Number.parseInt(group, 16))));
  return [...head, ...new Array<number>(8 - head.length - tail.length).fill(0), ...tail];
}

function join(parts: readonly number[], bitsPerPart: bigint): bigint {
  return parts.reduce((value, part) => (value << bitsPerPart) | BigInt(part), 0n);
}
