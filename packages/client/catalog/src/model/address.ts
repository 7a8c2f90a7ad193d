import { invalid } from "./fields.ts";

export interface HostPort {
  /** A host name or an IP address, without brackets. */
  readonly host: string;
  /** 0 if the address has no port. */
  readonly port: number;
}

/** Parses `host`, `host:port`, an IPv6 address or `[IPv6]:port`. Returns null for anything else. */
export function parseAddress(address: string): HostPort | null {
  const match =
    /^([\w.-]{1,253})(?::(\d{1,5}))?$/.exec(address) ??
    /^\[([\da-f.]*:[\da-f.]*:[\da-f:.]*)\](?::(\d{1,5}))?$/i.exec(address) ??
    /^([\da-f.]*:[\da-f.]*:[\da-f:.]*)$/i.exec(address);
  const port = Number(match?.[2] ?? 0);
  return match === null || port > 65_535 ? null : { host: match[1]!, port };
}

export function formatAddress({ host, port }: HostPort): string {
  if (port === 0) return host;
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

export function checkAddress(path: string, address: string): HostPort {
  const parsed = parseAddress(address);
  if (parsed !== null) return parsed;
  throw invalid(`${path} must be host:port, such as 10.0.0.7:80, not ${JSON.stringify(address)}`);
}

/**
 * Whether a host is `0.0.0.0` or `::` in any spelling. A server listens on such an address, but a
 * client that connects to it reaches its own host. `:::80` is `::` joined with a port.
 */
export function isWildcard(host: string): boolean {
  return /^(?:[0:]*:ffff:)?0*[.:][0.:]*$|^:::\d+$/i.test(host);
}

/** Rejects a wildcard address. Other strings are accepted, because a plain listing may hold a URL. */
export function rejectWildcard(path: string, address: string): void {
  const authority = /^[a-z][a-z\d+.-]*:\/\/([^/?#]*)/i.exec(address)?.[1] ?? address;
  if (!isWildcard(parseAddress(authority.trim())?.host ?? authority)) return;
  throw invalid(
    `${path} ${JSON.stringify(address)} is a wildcard that other hosts cannot connect to; use this host's IP address or name`,
  );
}
