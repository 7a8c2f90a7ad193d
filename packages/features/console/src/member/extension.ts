import { isPlainApiEnabled, PLAIN_API_GROUP, plainApiFlags } from "@kvorum/feature-kit";
import { type Extension, flag } from "@kvorum/server/extension";
import { start } from "./start.ts";

// biome-ignore format: one line per flag
const flags = {
  ...plainApiFlags,
  "enable-console": flag(PLAIN_API_GROUP, "boolean", true, "Serve the web console under /console/ if the plain HTTP API is enabled."),
};

/** The static files of the web console. See docs/operate/console.md. */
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
  // Often on by default, so it is part of the main bundle (docs/decisions/0007).
  load: async () => ({ start }),
};
