import { type Extension, flag } from "@kvorum/server/extension";
import { GROUP, isPlainApiEnabled, flags as plainApiFlags } from "../plain-api/flags.ts";

// biome-ignore format: one line per flag
const flags = {
  ...plainApiFlags,
  "enable-console": flag(GROUP, "boolean", true, "Serve the web console under /console/ if the plain HTTP API is enabled."),
};

/** The static files of the web console. See docs/console.md. */
export const webConsole: Extension<typeof flags> = {
  name: "console",
  flags,
  validate: (settings) =>
    settings.isSet("enable-console") &&
    settings.flags["enable-console"] &&
    !isPlainApiEnabled(settings)
      ? "--enable-console needs --enable-plain-api"
      : null,
  isEnabled: (settings) => settings.flags["enable-console"] && isPlainApiEnabled(settings),
  load: () => import("./start.ts"),
};
