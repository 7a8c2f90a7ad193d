import { ValueError } from "@kvorum/base";
import type { Extension } from "@kvorum/server/extension";
import { dnsFlags, type Flags, flags } from "./flags.ts";
import { parseSettings } from "./settings.ts";

/** An authoritative DNS server for the service catalog. See docs/service-discovery/dns.md. */
export const dns: Extension<Flags> = {
  name: "dns",
  flags,
  validate(settings) {
    if (settings.flags["listen-dns-urls"].length === 0) {
      const names = Object.keys(dnsFlags) as (keyof Flags)[];
      const orphan = names.find((name) => name !== "listen-dns-urls" && settings.isSet(name));
      return orphan === undefined ? null : `--${orphan} requires --listen-dns-urls`;
    }
    try {
      parseSettings(settings);
      return null;
    } catch (error) {
      if (error instanceof ValueError) return error.message;
      throw error;
    }
  },
  isEnabled: (settings) => settings.flags["listen-dns-urls"].length > 0,
  load: () => import("./start.ts"),
};
