import type { Extension } from "@kvorum/server/extension";
import { start } from "./member/start.ts";

/** Enforces the cluster's schemas. See docs/operate/schemas.md. */
export const schemas: Extension = {
  name: "schemas",
  flags: {},
  isEnabled: () => true,
  load: async () => ({ start }),
};
