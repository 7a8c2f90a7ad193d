import { flag } from "@kvorum/server/extension";
import { layoutFlags } from "../member/flags.ts";

const GROUP = "Consul API";

// biome-ignore format: one line per flag
export const flags = {
  ...layoutFlags,
  "listen-consul-urls": flag(GROUP, "optionalUrls", [], "Serve a subset of Consul's HTTP API on these URLs, such as http://127.0.0.1:8500. https URLs use the TLS settings of the client port."),
  "consul-id-scope": flag(GROUP, "text", "node", "'node' makes service IDs unique per client address, as with one Consul agent per host. Use 'cluster' behind a proxy."),
};

export type Flags = typeof flags;
