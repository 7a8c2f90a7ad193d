import {
  type CatalogLayout,
  DEFAULT_DATACENTER,
  DEFAULT_LISTING_PREFIX,
} from "@kvorum/catalog/settings";
import { type ExtensionSettings, flag } from "@kvorum/server/extension";

const GROUP = "Service discovery";

/** Every extension that reads the catalog includes these flags in its table. */
// biome-ignore format: one line per flag
export const layoutFlags = {
  "catalog-prefix": flag(GROUP, "text", DEFAULT_LISTING_PREFIX, "The key prefix of service listings. It must be the same on all members."),
  "catalog-read-prefixes": flag(GROUP, "list", [], "Further key prefixes with the listings of other frameworks, such as /microservices/. They are never written."),
  datacenter: flag(GROUP, "text", DEFAULT_DATACENTER, "The name of this cluster's data center."),
};

// biome-ignore format: one line per flag
export const flags = {
  "enable-catalog": flag(GROUP, "boolean", false, "Run health checks, and serve the service catalog in the plain API and the console."),
  "health-check-allow": flag(GROUP, "repeated", [], "The addresses that HTTP, TCP and gRPC checks may connect to, such as 10.1.0.0/16:8000-8999. Without it, this member runs no network checks."),
  ...layoutFlags,
};

export type LayoutFlags = typeof layoutFlags;
export type Flags = typeof flags;

export function layoutOf({ flags }: Pick<ExtensionSettings<LayoutFlags>, "flags">): CatalogLayout {
  return {
    prefix: flags["catalog-prefix"],
    readPrefixes: flags["catalog-read-prefixes"],
    datacenter: flags.datacenter,
  };
}
