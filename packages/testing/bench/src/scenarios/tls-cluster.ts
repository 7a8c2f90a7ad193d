/** Members with mutual TLS on the client and peer ports. */

import { type Cluster, type KeyType, OpensslCa, TemporaryDirectory } from "@kvorum/testkit";
import { acceptsFlag } from "../server-flags.ts";
import type { ScenarioSite } from "./scenario.ts";

const HTTP_URLS_FLAG = "--listen-client-http-urls";

export interface TlsClusterOptions {
  /** Serves gRPC and HTTP on one port, as kubeadm does. Go etcd then selects a slower gRPC server. */
  readonly sharesPort?: boolean;
  readonly keyType?: KeyType;
  readonly size?: number;
  readonly flags?: readonly string[];
  /** The parent of each member's data directory. */
  readonly dataParents?: readonly string[] | undefined;
}

export async function startTlsCluster(
  site: ScenarioSite,
  { sharesPort = false, keyType, size = 3, flags: extraFlags = [], dataParents }: TlsClusterOptions,
): Promise<{ cluster: Cluster; endpoints: string[]; clientFlags: string[] }> {
  const directory = TemporaryDirectory.create({ name: "bench-tls" });
  site.onDispose(async () => directory.remove());
  const ca = new OpensslCa(directory.path, keyType);
  const issue = (name: string) =>
    ca.issue({ name, commonName: name, alternativeNames: "IP:127.0.0.1" });
  const [member, client] = [issue("member"), issue("client")];
  const flags = ["--", "--peer-"].flatMap((prefix) => [
    `${prefix}cert-file=${member.cert}`,
    `${prefix}key-file=${member.key}`,
    `${prefix}trusted-ca-file=${ca.cert}`,
    `${prefix}client-cert-auth`,
  ]);
  if (!sharesPort && acceptsFlag(site.options.command, HTTP_URLS_FLAG)) {
    flags.push(`${HTTP_URLS_FLAG}=https://127.0.0.1:0`);
  }
  const cluster = await site.startCluster([...flags, ...extraFlags], {
    size,
    hasTls: true,
    dataParents,
  });
  return {
    cluster,
    endpoints: cluster.members.map(({ tlsClientUrl }) => tlsClientUrl!),
    clientFlags: [`--cacert=${ca.cert}`, `--cert=${client.cert}`, `--key=${client.key}`],
  };
}
