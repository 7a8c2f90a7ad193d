import { flag } from "@kvorum/server/extension";

const watchPrefix = flag(
  "Example extension",
  "text",
  "",
  "Count requests and the changes under this key prefix, and serve the counts at /example/stats.",
);

// Only this template hides its flag.
export const flags = { "example-watch-prefix": { ...watchPrefix, isHidden: true } };

export type Flags = typeof flags;
