/**
 * DNS SRV records, which clients use to find endpoints and members use to find each other. Records
 * are sorted by priority, and randomly by weight within a priority (RFC 2782).
 */

import type { SrvRecord as RawRecord } from "node:dns";
import { messageOf, type Random } from "@kvorum/base";
import { lookUpSrv, type SrvLookupOptions } from "@kvorum/net";
import { systemRandom } from "./system-ports.ts";

export interface SrvRecord {
  /** A host name without a trailing dot. */
  readonly host: string;
  readonly port: number;
}

/** Looks up SRV records. Rejects with an error whose message states the cause. */
export type ResolveSrv = (name: string) => Promise<readonly SrvRecord[]>;

/** Queries the system's name servers, unless `options` specifies other name servers. */
export async function resolveSrv(
  name: string,
  options: SrvLookupOptions = {},
): Promise<readonly SrvRecord[]> {
  return inOrder(await lookUpSrv(name, options), systemRandom).map((record) => ({
    host: record.name.replace(/\.$/, ""),
    port: record.port,
  }));
}

function inOrder(records: readonly RawRecord[], random: Random): readonly RawRecord[] {
  const waiting = [...records];
  const ordered: RawRecord[] = [];
  while (waiting.length > 0) {
    const priority = Math.min(...waiting.map((record) => record.priority));
    const equals = waiting.filter((record) => record.priority === priority);
    // A record with weight 0 still has a small chance of being chosen.
    const shares = equals.map(({ weight }) => weight * equals.length + 1);
    let ticket = random.below(shares.reduce((sum, share) => sum + share, 0));
    const chosen = equals.find((_, i) => {
      ticket -= shares[i]!;
      return ticket < 0;
    })!;
    ordered.push(chosen);
    waiting.splice(waiting.indexOf(chosen), 1);
  }
  return ordered;
}

export interface FoundEndpoints {
  /** TLS endpoints come first. */
  readonly endpoints: readonly string[];
  /** The errors of the lookups that failed. */
  readonly errors: readonly string[];
}

/**
 * Looks up the client endpoints that `domain` announces in SRV records: first
 * `_etcd-client-ssl._tcp`, then `_etcd-client._tcp`.
 * @param options.suffix - appended to the service name with a dash; "" for none.
 */
export async function findEndpoints(
  domain: string,
  options: { readonly suffix: string; readonly resolve?: ResolveSrv },
): Promise<FoundEndpoints> {
  const { suffix, resolve = resolveSrv } = options;
  const endpoints: string[] = [];
  const errors: string[] = [];
  for (const [service, scheme] of [
    ["etcd-client-ssl", "https"],
    ["etcd-client", "http"],
  ] as const) {
    const name = `_${service}${suffix === "" ? "" : `-${suffix}`}._tcp.${domain}`;
    try {
      for (const { host, port } of await resolve(name)) {
        endpoints.push(`${scheme}://${host.includes(":") ? `[${host}]` : host}:${port}`);
      }
    } catch (error) {
      errors.push(messageOf(error));
    }
  }
  return { endpoints, errors };
}
