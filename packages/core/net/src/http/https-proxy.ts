/** Selects the proxy for a URL from HTTPS_PROXY and NO_PROXY, with the rules of Go programs. */

import { BlockList, isIP } from "node:net";
import { unescape as percentDecode } from "node:querystring";
import type { HttpProxy } from "./http-client.ts";

export class ProxySettingError extends Error {
  override readonly name = "ProxySettingError";
}

/**
 * Returns null for a direct connection. Loopback and plain HTTP are never proxied.
 * @throws ProxySettingError
 */
export function proxyFor(
  target: string,
  environment: Readonly<Record<string, string | undefined>>,
): HttpProxy | null {
  const text = environment["HTTPS_PROXY"] || environment["https_proxy"] || "";
  const { protocol, hostname, port } = new URL(target);
  if (text === "" || protocol !== "https:") return null;
  const host = hostname.replace(/^\[(.*)\]$/, "$1");
  const exceptions = environment["NO_PROXY"] || environment["no_proxy"] || "";
  const patterns = ["127.0.0.0/8", "::1", ...exceptions.toLowerCase().split(/[\s,]+/)];
  if (host === "localhost" || patterns.some((pattern) => matches(pattern, host, port || "443"))) {
    return null;
  }
  const url = text.includes("://") ? text : `http://${text}`;
  if (!/^https?:/i.test(url) || !URL.canParse(url)) {
    // The value may contain a password.
    throw new ProxySettingError("HTTPS_PROXY must have the form http://[USER:PASSWORD@]HOST:PORT");
  }
  const { origin, username, password } = new URL(url);
  const basic = Buffer.from(percentDecode(`${username}:${password}`)).toString("base64");
  return {
    url: origin,
    headers: username === "" ? {} : { "Proxy-Authorization": `Basic ${basic}` },
  };
}

function matches(pattern: string, host: string, port: string): boolean {
  if (pattern === "*") return true;
  const [, address = "", bits] = /^(.*?)(?:\/(\d+))?$/.exec(pattern)!;
  if (isIP(address) !== 0) {
    const [type, maxBits] =
      isIP(address) === 4 ? (["ipv4", 32] as const) : (["ipv6", 128] as const);
    if (isIP(host) !== isIP(address) || Number(bits ?? 0) > maxBits) return false;
    const network = new BlockList();
    network.addSubnet(address, Number(bits ?? maxBits), type);
    return network.check(host, type);
  }
  const [, name = "", wantedPort = port] = /^\*?\[?(.*?)\]?(?::(\d+))?$/.exec(pattern)!;
  if (name === "" || wantedPort !== port) return false;
  return name.startsWith(".") ? host.endsWith(name) : host === name || host.endsWith(`.${name}`);
}
