/**
 * SRV lookups that follow resolv.conf. Node's `resolveSrv` applies neither the search list nor the
 * timeout, so the short name of a Kubernetes service would not resolve.
 */

import { promises as dns, type SrvRecord } from "node:dns";
import { candidateNames, parseResolverConfig } from "./resolver-files.ts";
import { isUnknownName, queryFailure, RESOLV_CONF, readNamesFile } from "./system-names.ts";

export interface SrvLookupOptions {
  /** The contents of resolv.conf. Defaults to the system's file. */
  readonly resolvConf?: string;
  /** Defaults to the name servers of the process, which `dns.setServers()` can change. */
  readonly servers?: readonly string[];
}

/**
 * Tries each candidate name in order, and returns the first non-empty list of SRV records.
 * @throws Error with Go's message, such as `lookup NAME on 10.0.0.53:53: no such host`
 */
export async function lookUpSrv(
  name: string,
  options: SrvLookupOptions = {},
): Promise<readonly SrvRecord[]> {
  const { resolvConf = readNamesFile(RESOLV_CONF) ?? "", servers = dns.getServers() } = options;
  const config = parseResolverConfig(resolvConf);
  // Retry here instead of using Node's built-in retries, which double the timeout on each attempt.
  const resolver = new dns.Resolver({ timeout: config.timeoutSeconds * 1000, tries: 1 });
  resolver.setServers(servers);
  let failure: Error | null = null;
  for (const candidate of candidateNames(name, config)) {
    for (let attempt = 1; attempt <= config.attempts; attempt++) {
      try {
        const records = await resolver.resolveSrv(candidate);
        if (records.length > 0) return records;
        break;
      } catch (error) {
        if (isUnknownName(error)) break;
        if (attempt === config.attempts) failure ??= queryFailure(error);
      }
    }
  }
  const server = servers[0] === undefined ? "" : ` on ${withPort(servers[0])}`;
  const reason = failure?.message ?? "no such host";
  throw new Error(`lookup ${name}${server}: ${reason}`, { cause: failure });
}

/** Adds the default port to a name server's address, because Node omits it. */
function withPort(server: string): string {
  if (server.startsWith("[") || /^[^:]*:\d+$/.test(server)) return server;
  return server.includes(":") ? `[${server}]:53` : `${server}:53`;
}
