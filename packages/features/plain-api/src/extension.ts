import type { Extension } from "@kvorum/server/extension";
import { type Flags, flags, isPlainApiEnabled } from "./flags.ts";
import { start } from "./start.ts";

/** The v3 keys over plain HTTP, without base64. See docs/plain-api.md. */
export const plainApi: Extension<Flags> = {
  name: "plain-api",
  flags,
  isEnabled: isPlainApiEnabled,
  // Often on by default, so it is part of the main bundle (docs/decisions/0007).
  load: async () => ({ start }),
};
