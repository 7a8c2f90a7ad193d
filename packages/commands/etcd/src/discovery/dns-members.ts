/**
 * DNS discovery. Queries the domain's SRV records for `_etcd-server-ssl._tcp`, then
 * `_etcd-server._tcp`, adding `-<suffix>` to the service name if a suffix is configured. The
 * records contain addresses but no member names. The local member therefore uses its configured
 * name, and the other members are numbered until they publish their names.
 */

import { messageOf } from "@kvorum/base";
import type { DiscoveredCluster, DiscoveryPorts, ServerConfig } from "@kvorum/server";
import type { ResolveSrv, SrvRecord } from "@kvorum/transport";

type Config = Pick<
  ServerConfig,
  "name" | "initialAdvertisePeerUrls" | "initialClusterToken" | "discovery"
>;

const SERVICES = [
  ["etcd-server-ssl", "https"],
  ["etcd-server", "http"],
] as const;

/**
 * Returns all peer URLs in the SRV records, for a caller that is not a member.
 *
 * @throws Error if no peer URLs are found.
 */
export async function peerUrlsByDns(
  discovery: Pick<Config["discovery"], "srvDomain" | "srvName">,
  resolveSrv: ResolveSrv,
): Promise<readonly string[]> {
  const urls: string[] = [];
  const errors: string[] = [];
  for (const [service, scheme] of SERVICES) {
    try {
      const records = await resolveSrv(recordName(service, discovery));
      urls.push(...records.map((record) => `${scheme}://${authority(record)}`));
    } catch (error) {
      errors.push(messageOf(error));
    }
  }
  if (urls.length > 0) return urls;
  const reason = errors.length > 0 ? `: ${errors.join("; ")}` : "";
  throw new Error(
    `discovery: no members found in the SRV records of ${discovery.srvDomain}${reason}`,
  );
}

/** Returns null if discovery fails, after logging the reason as etcd does. */
export async function membersByDns(
  config: Config,
  ports: DiscoveryPorts & { readonly resolveSrv: ResolveSrv },
): Promise<DiscoveredCluster | null> {
  const { log } = ports;
  const { srvDomain } = config.discovery;
  const members: string[] = [];
  const errors: string[] = [];
  let othersCount = 0;
  for (const [service, scheme] of SERVICES) {
    const recordsName = recordName(service, config.discovery);
    try {
      const records = await ports.resolveSrv(recordsName);
      const own = await ownRecord(records, { config, scheme, ports });
      for (const record of records) {
        const name = record === own ? config.name : String(othersCount++);
        members.push(`${name}=${scheme}://${authority(record)}`);
      }
    } catch (error) {
      const reason = messageOf(error);
      const fullService = recordsName.slice(0, recordsName.indexOf("."));
      errors.push(`error querying DNS SRV records for ${fullService} ${reason}`);
    }
  }
  if (errors.length > 0) {
    log.warn("failed to resolve during SRV discovery", { error: errors.join("\n") });
  }
  if (members.length === 0) {
    const reason =
      errors.length > 0 ? errors.join("\n") : `no members found in the SRV records of ${srvDomain}`;
    log.fatal("discovery failed", { error: `error setting up initial cluster: ${reason}` });
    return null;
  }
  for (const node of members) log.info("got bootstrap from DNS for etcd-server", { node });
  if (!members.some((member) => member.startsWith(`${config.name}=`))) {
    const reason = `cannot find local etcd member "${config.name}" in SRV records`;
    log.fatal("discovery failed", { error: `error setting up initial cluster: ${reason}` });
    return null;
  }
  return { initialCluster: members.join(","), initialClusterToken: config.initialClusterToken };
}

/**
 * Finds the local member's SRV record. Prefers a record that matches a peer URL literally, and
 * falls back to a record that resolves to the same address. The host names need to be resolvable
 * only for the fallback.
 */
async function ownRecord(
  records: readonly SrvRecord[],
  options: {
    readonly config: Config;
    readonly scheme: string;
    readonly ports: Pick<DiscoveryPorts, "resolveHost">;
  },
): Promise<SrvRecord | null> {
  const { scheme } = options;
  const { resolveHost } = options.ports;
  const urls = options.config.initialAdvertisePeerUrls;
  const sameText = records.find((record) =>
    urls.some((url) => url.text === `${scheme}://${authority(record)}`),
  );
  if (sameText !== undefined || records.length === 0) return sameText ?? null;
  const addressOf = async (hostname: string, port: string): Promise<string> =>
    `${await resolveHost(hostname)} ${port}`;
  const own = new Map<string, string>();
  for (const url of urls) own.set(await addressOf(url.hostname, url.port), url.scheme);
  for (const record of records) {
    const ownScheme = own.get(await addressOf(record.host, String(record.port)));
    if (ownScheme === undefined) continue;
    if (ownScheme === scheme) return record;
    throw new Error(
      `bootstrap at ${scheme}://${authority(record)} from DNS has scheme mismatch ` +
        `with the expected peer URL, which is ${ownScheme}`,
    );
  }
  return null;
}

function recordName(
  service: string,
  { srvDomain, srvName }: Pick<Config["discovery"], "srvDomain" | "srvName">,
): string {
  return `_${srvName === "" ? service : `${service}-${srvName}`}._tcp.${srvDomain}`;
}

function authority({ host, port }: SrvRecord): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
