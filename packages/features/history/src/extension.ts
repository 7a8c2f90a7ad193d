import { type Extension, flag } from "@kvorum/server/extension";
import { start } from "./member/start.ts";

const flags = {
  "enable-revision-times": flag(
    "History",
    "boolean",
    true,
    "Record when each revision was committed, for the console, the plain API and 'kvorum history'.",
  ),
};

/** Records the times of revisions. See docs/operate/console.md. */
export const history: Extension<typeof flags> = {
  name: "history",
  flags,
  isEnabled: (settings) => settings.flags["enable-revision-times"],
  // On by default, so it is part of the main bundle (docs/decisions/0007).
  load: async () => ({ start }),
};
