/**
 * Discovers the initial members of a new cluster through DNS or a discovery service, as configured.
 */

import type { Discover } from "@kvorum/server";
import { resolveSrv } from "@kvorum/transport";
import { membersByDns } from "./dns-members.ts";
import { membersByToken } from "./token-members.ts";
import { membersByUrl } from "./url-members.ts";

export const discover: Discover = async (config, ports) => {
  if (config.discovery.url !== "") return await membersByUrl(config, ports.log);
  return config.discovery.srvDomain === ""
    ? await membersByToken(config, ports.log)
    : await membersByDns(config, { ...ports, resolveSrv });
};
