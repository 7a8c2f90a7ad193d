import { isPlainApiEnabled, PLAIN_API_GROUP, plainApiFlags } from "@kvorum/feature-kit";
import { type Extension, flag } from "@kvorum/server/extension";
import { start } from "./start.ts";

// biome-ignore format: one line per flag
const flags = {
  ...plainApiFlags,
  "enable-diagnosis": flag(PLAIN_API_GROUP, "boolean", false, "Let administrators measure the history of keys ('kvorum usage') and run doctor from the console. On by default if the plain HTTP API is on."),
};

/** The server side of `kvorum usage` and of the console's Doctor page. See docs/operate/diagnosis.md. */
export const diagnosis: Extension<typeof flags> = {
  name: "diagnosis",
  flags,
  isEnabled: (settings) =>
    settings.isSet("enable-diagnosis")
      ? settings.flags["enable-diagnosis"]
      : isPlainApiEnabled(settings),
  // Often on by default, so it is part of the main bundle (docs/decisions/0007).
  load: async () => ({ start }),
};
