import { isPlainApiEnabled, type PlainApiFlags, plainApiFlags } from "@kvorum/feature-kit";
import type { Extension } from "@kvorum/server/extension";
import { start } from "./start.ts";

/** The v3 keys over plain HTTP, without base64. See docs/develop/plain-api.md. */
export const plainApi: Extension<PlainApiFlags> = {
  name: "plain-api",
  flags: plainApiFlags,
  isEnabled: isPlainApiEnabled,
  // Often on by default, so it is part of the main bundle (docs/decisions/0007).
  load: async () => ({ start }),
};
