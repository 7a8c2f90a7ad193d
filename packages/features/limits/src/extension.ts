import { type Extension, flag } from "@kvorum/server/extension";

const GROUP = "Usage tracking and limits";

// biome-ignore format: one line per flag
const flags = {
  "usage-tracking": flag(GROUP, "boolean", false, "Count the requests, bytes, watches and leases of each caller, for 'kvorum top' and the console."),
  "limits-file": flag(GROUP, "text", "", "YAML file with quotas per key prefix and rate limits per caller. It is reloaded when it changes. Implies --usage-tracking."),
};

/** Usage tracking, quotas and rate limits. See docs/operate/quotas.md. */
export const limits: Extension<typeof flags> = {
  name: "limits",
  flags,
  isEnabled: (settings) => settings.flags["usage-tracking"] || settings.flags["limits-file"] !== "",
  async load() {
    const { start } = await import("./start.ts");
    return { start: (host) => start(host, host.flags["limits-file"]) };
  },
};
