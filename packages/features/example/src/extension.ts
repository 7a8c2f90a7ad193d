import type { Extension } from "@kvorum/server/extension";
import { type Flags, flags } from "./flags.ts";

/** A template for new extensions: one flag, one interceptor, one task, one metric and one route. */
export const example: Extension<Flags> = {
  name: "example",
  flags,
  isEnabled: (settings) => settings.flags["example-watch-prefix"] !== "",
  load: () => import("./start.ts"),
};
