/**
 * Parses the URLs of the listen and advertise flags. Each is a scheme, host and port without a
 * path, or a Unix socket. Error messages match etcd and Go's URL parser. docs/spec/etcd-command.md
 * 1 and 6.2.
 */

import { isIP } from "node:net";
import { quoteText, ValueError } from "@kvorum/base";

export interface ServerUrl {
  readonly scheme: "http" | "https" | "unix" | "unixs";
  /** `host:port` as written. For a Unix socket, the part between `//` and the path. */
  readonly host: string;
  /** The host without the port or IPv6 brackets. */
  readonly hostname: string;
  /** The port as written. It may be a service name, such as `etcd-client`. */
  readonly port: string;
  /** The URL path. Empty unless the URL is a Unix socket. */
  readonly path: string;
  /** The whole URL, as etcd prints it. */
  readonly text: string;
}

/** True for `https` and `unixs`. */
export function isSecureUrl(url: ServerUrl): boolean {
  return url.scheme === "https" || url.scheme === "unixs";
}

/** The path of a Unix socket's file; null for a TCP address. */
export function unixSocketPath(url: ServerUrl): string | null {
  return url.scheme === "unix" || url.scheme === "unixs" ? `${url.host}${url.path}` : null;
}

/** A URL of any scheme, split as Go splits it. */
export interface GenericUrl {
  readonly scheme: string;
  readonly host: string;
  readonly path: string;
}

/**
 * Splits a URL as Go does. Detects only the errors that a flag value can cause.
 * @throws ValueError with Go's `parse "...": ...` message
 */
export function parseGoUrl(text: string): GenericUrl {
  const fail = (reason: string): ValueError =>
    new ValueError(`parse ${quoteText(text)}: ${reason}`);
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < 0x20 || code === 0x7f) throw fail("net/url: invalid control character in URL");
  }
  const fragment = text.indexOf("#");
  let rest = fragment < 0 ? text : text.slice(0, fragment);
  let scheme = "";
  const match = /^([a-zA-Z][a-zA-Z0-9+.-]*):/.exec(rest);
  if (match !== null) {
    scheme = match[1]!.toLowerCase();
    rest = rest.slice(match[0].length);
  } else if (rest.startsWith(":")) {
    throw fail("missing protocol scheme");
  }
  const query = rest.indexOf("?");
  if (query >= 0) rest = rest.slice(0, query);
  if (!rest.startsWith("/")) {
    if (scheme !== "") return { scheme, host: "", path: rest };
    if (/^[^/]*:/.test(rest)) throw fail("first path segment in URL cannot contain colon");
    return { scheme, host: "", path: rest };
  }
  if (!rest.startsWith("//")) return { scheme, host: "", path: rest };
  const slash = rest.indexOf("/", 2);
  const authority = slash < 0 ? rest.slice(2) : rest.slice(2, slash);
  const path = slash < 0 ? "" : rest.slice(slash);
  const host = authority.slice(authority.lastIndexOf("@") + 1);
  const bad = /[\s"<>^`{|}\\]/.exec(host);
  if (bad !== null) throw fail(`invalid character ${quoteText(bad[0])} in host name`);
  if (host.startsWith("[")) {
    const close = host.lastIndexOf("]");
    if (close < 0) throw fail("missing ']' in host");
    checkPort(host.slice(close + 1));
  } else if (scheme !== "unix" && scheme !== "unixs") {
    const colon = host.lastIndexOf(":");
    if (colon >= 0) checkPort(host.slice(colon));
  }
  return { scheme, host, path };

  function checkPort(port: string): void {
    if (port !== "" && !/^:[0-9]*$/.test(port))
      throw fail(`invalid port ${quoteText(port)} after host`);
  }
}

/** Splits `host:port` or `[v6]:port`. Returns null if the port is missing or ambiguous. */
export function splitHostPort(address: string): { hostname: string; port: string } | null {
  if (address.startsWith("[")) {
    const close = address.indexOf("]");
    if (close < 0 || address[close + 1] !== ":" || address.indexOf(":", close + 2) >= 0)
      return null;
    return { hostname: address.slice(1, close), port: address.slice(close + 2) };
  }
  const colon = address.indexOf(":");
  if (colon < 0 || address.indexOf(":", colon + 1) >= 0 || /[[\]]/.test(address)) return null;
  return { hostname: address.slice(0, colon), port: address.slice(colon + 1) };
}

/**
 * Parses one URL of a listen or advertise flag.
 * @throws ValueError
 */
export function parseServerUrl(
  text: string,
  options?: { readonly portOptional: boolean },
): ServerUrl {
  const trimmed = text.trim();
  const { scheme, host, path } = parseGoUrl(trimmed);
  switch (scheme) {
    case "http":
    case "https": {
      const split = splitHostPort(host);
      if (split === null && (options?.portOptional !== true || host === "")) {
        throw new ValueError(`URL address does not have the form "host:port": ${trimmed}`);
      }
      if (path !== "") throw new ValueError(`URL must not contain a path: ${trimmed}`);
      const hostname = split?.hostname ?? host;
      return { scheme, host, hostname, port: split?.port ?? "", path, text: `${scheme}://${host}` };
    }
    case "unix":
    case "unixs": {
      const split = splitHostPort(host);
      return {
        scheme,
        host,
        hostname: split?.hostname ?? host,
        port: split?.port ?? "",
        path,
        text: `${scheme}://${host}${path}`,
      };
    }
    default:
      throw new ValueError(`URL scheme must be http, https, unix, or unixs: ${trimmed}`);
  }
}

/**
 * Parses a comma-separated list of URLs, preserving order. Drops duplicates and blank entries.
 * Scripts that join names can leave blank entries.
 * @throws ValueError
 */
export function parseServerUrls(text: string): readonly ServerUrl[] {
  const urls: ServerUrl[] = [];
  const parts = text.split(",");
  const named = parts.filter((part) => part.trim() !== "");
  for (const part of named.length > 0 ? named : parts) {
    const url = parseServerUrl(part);
    if (!urls.some((other) => other.text === url.text)) urls.push(url);
  }
  return urls;
}

/** Returns the reason why a listen URL cannot be bound, or null. */
export function bindRejection(urls: readonly ServerUrl[]): string | null {
  for (const url of urls) {
    if (unixSocketPath(url) !== null || url.hostname === "localhost") continue;
    if (isIP(url.hostname) === 0) return `expected IP in URL for binding (${url.text})`;
  }
  return null;
}

/** Returns an error message if an advertised URL has an empty host, or else null. */
export function emptyHostRejection(urls: readonly ServerUrl[]): string | null {
  for (const url of urls) {
    if (unixSocketPath(url) !== null) continue;
    if (url.hostname === "") return `unexpected empty host (${url.text})`;
  }
  return null;
}

export function joinUrls(urls: readonly ServerUrl[]): string {
  return urls.map((url) => url.text).join(",");
}
