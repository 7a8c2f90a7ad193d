import type { Extension } from "@kvorum/server/extension";
import { type Flags, flags } from "./flags.ts";

/** The part of Consul's HTTP API that service discovery clients use. See docs/service-discovery/consul.md. */
export const consul: Extension<Flags> = {
  name: "consul",
  flags,
  validate: (settings) =>
    ["node", "cluster"].includes(settings.flags["consul-id-scope"])
      ? null
      : '--consul-id-scope must be "node" or "cluster"',
  isEnabled: (settings) => settings.flags["listen-consul-urls"].length > 0,
  load: () => import("./start.ts"),
};
