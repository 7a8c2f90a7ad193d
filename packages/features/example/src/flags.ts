import { flag } from "@kvorum/server-core/extension";

export const flags = {
  "example-watch-prefix": flag(
    "Example extension",
    "text",
    "",
    "Count requests and the changes under this key prefix, and serve the counts at /example/stats.",
  ),
};

export type Flags = typeof flags;
