/**
 * Endpoints as users write them: `host:port`, `http://host:port`, `https://host:port`,
 * `unix://path` and `unixs://path` (docs/spec/etcdctl.md 4).
 */

import { shareIdentity } from "./shared-identity.ts";

/** Thrown for a malformed endpoint, such as one without a port or with an unknown scheme. */
export class EndpointError extends Error {
  static {
    shareIdentity(EndpointError, "EndpointError");
  }

  override readonly name = "EndpointError";
}

export interface Endpoint {
  /** The endpoint as configured, with surrounding whitespace removed. */
  readonly text: string;
  /** Whether the scheme implies TLS; "unsaid" if there is no scheme. */
  readonly security: "plain" | "tls" | "unsaid";
  readonly address:
    | { readonly kind: "tcp"; readonly host: string; readonly port: number }
    | { readonly kind: "unix"; readonly path: string };
}

const SCHEMES: { readonly [scheme: string]: { unix: boolean; tls: boolean } } = {
  http: { unix: false, tls: false },
  https: { unix: false, tls: true },
  unix: { unix: true, tls: false },
  unixs: { unix: true, tls: true },
};

/** Formats the endpoint's address without its scheme. */
export function addressText({ address }: Endpoint): string {
  if (address.kind === "unix") return address.path;
  const { host, port } = address;
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The endpoint as a URL for an HTTP client. */
export function endpointUrl(endpoint: Endpoint, isSecure: boolean): string {
  const scheme = endpoint.address.kind === "unix" ? "unix" : "http";
  return `${scheme}${isSecure ? "s" : ""}://${addressText(endpoint)}`;
}

/** @throws EndpointError */
export function parseEndpoint(text: string): Endpoint {
  const trimmed = text.trim();
  const match = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/(.*)$/s.exec(trimmed);
  if (match === null) {
    // gRPC also accepts Unix socket addresses without the slashes.
    const socket = /^(unixs?):(.+)$/s.exec(trimmed);
    if (socket !== null) return unixEndpoint(trimmed, socket[2]!, socket[1] === "unixs");
    return { text: trimmed, security: "unsaid", address: tcpAddress(trimmed, trimmed) };
  }
  const scheme = SCHEMES[match[1]!.toLowerCase()];
  const rest = match[2]!;
  if (scheme === undefined) {
    throw new EndpointError(
      `endpoint ${JSON.stringify(trimmed)} has scheme ${match[1]}, not http, https, unix or unixs`,
    );
  }
  if (scheme.unix) return unixEndpoint(trimmed, rest, scheme.tls);
  const authority = rest.split(/[/?#]/, 1)[0]!;
  return {
    text: trimmed,
    security: scheme.tls ? "tls" : "plain",
    address: tcpAddress(authority.slice(authority.lastIndexOf("@") + 1), trimmed),
  };
}

function unixEndpoint(text: string, path: string, tls: boolean): Endpoint {
  if (path === "") throw new EndpointError(`endpoint ${JSON.stringify(text)} has no path`);
  if (process.platform === "win32") {
    throw new EndpointError(
      `endpoint ${JSON.stringify(text)} is a Unix socket, which Node.js does not support on Windows`,
    );
  }
  return { text, security: tls ? "tls" : "plain", address: { kind: "unix", path } };
}

function tcpAddress(authority: string, text: string): { kind: "tcp"; host: string; port: number } {
  const match = /^(?:\[([^\]]*)\]|([^:]*)):([0-9]+)$/.exec(authority);
  if (match === null) {
    throw new EndpointError(`endpoint ${JSON.stringify(text)} is not of the form host:port`);
  }
  const host = match[1] ?? match[2] ?? "";
  const port = Number(match[3]);
  if (port > 65535)
    throw new EndpointError(`endpoint ${JSON.stringify(text)} has invalid port ${port}`);
  // Go dials localhost if the host is empty.
  return { kind: "tcp", host: host === "" ? "localhost" : host, port };
}

/**
 * Whether a client of these endpoints uses TLS. The scheme of the first endpoint applies to all
 * endpoints. If the first endpoint has no scheme, TLS is used only if there is a TLS configuration.
 */
export function usesTls(endpoints: readonly Endpoint[], hasTlsConfiguration: boolean): boolean {
  const first = endpoints[0]?.security ?? "unsaid";
  return first === "unsaid" ? hasTlsConfiguration : first === "tls";
}
