/** `/v1/agent/members`: the members as Consul's servers, and the hosts with `kvorum agent` as its clients. */

import { parseAddress } from "@kvorum/catalog";
import type { ExtensionHost } from "@kvorum/server/extension";
import { jsonReply, type Route } from "../http/route.ts";
import type { CatalogReader } from "./catalog-reader.ts";

/** Serf's member statuses. */
const [ALIVE, FAILED] = [1, 4];

/** The gossip versions that Consul 1.x reports. Typed clients require these fields. */
const PROTOCOL_VERSIONS = {
  ProtocolMin: 1,
  ProtocolMax: 5,
  ProtocolCur: 2,
  DelegateMin: 2,
  DelegateMax: 5,
  DelegateCur: 4,
};

/** Presents a host that is not a member of the cluster. */
export const clientMember = (name: string, address: string, dc: string, hasFailed = false) => ({
  Name: name,
  Addr: address,
  Port: 0,
  Tags: { role: "node", dc },
  Status: hasFailed ? FAILED : ALIVE,
  ...PROTOCOL_VERSIONS,
});

export function memberRoutes(host: ExtensionHost, reader: CatalogReader): Route[] {
  const dc = reader.view.layout.datacenter;
  // Concurrent requests share one round of status requests to the other members.
  let pending: ReturnType<ExtensionHost["clusterStatus"]> | null = null;
  const clusterStatus = () => (pending ??= host.clusterStatus().finally(() => (pending = null)));
  return [
    {
      method: "GET",
      path: "agent/members",
      parameters: ["wan"],
      async handle(request) {
        const catalog = await reader.open(request, true);
        if (request.isAnonymous) return jsonReply([]);
        const isWan = request.query.boolean("wan");
        const servers = (await clusterStatus()).map(async (report) => {
          const { name, peerURLs } = report.member;
          const address = parseAddress((peerURLs[0] ?? "").replace(/^\w+:\/\//, ""));
          const build = report.state === "reported" ? report.status.kvorumVersion : "";
          return {
            Name: isWan ? `${name}.${dc}` : name,
            Addr: address === null ? "" : await ipOf(host, address.host),
            Port: address?.port ?? 0,
            Tags: { role: "consul", dc, build },
            Status: report.state === "unreachable" ? FAILED : ALIVE,
            ...PROTOCOL_VERSIONS,
          };
        });
        const hasFailed = (name: string) => catalog.nodeFacts(name).node?.hasFailed === true;
        const agents = isWan
          ? []
          : catalog.nodes().filter(({ name, hasAgent }) => hasAgent || hasFailed(name));
        const clients = agents.map(({ name, address }) =>
          clientMember(name, address, dc, hasFailed(name)),
        );
        return jsonReply([...(await Promise.all(servers)), ...clients]);
      },
    },
  ];
}

/** Consul's clients parse the address as an IP address. A name that does not resolve stays as it is. */
function ipOf({ lookup }: ExtensionHost, name: string): Promise<string> {
  return new Promise((resolve) =>
    lookup(name, { all: true }, (_error, found) => {
      const addresses = Array.isArray(found) ? found : [];
      resolve((addresses.find(({ family }) => family === 4) ?? addresses[0])?.address ?? name);
    }),
  );
}
