import type { Extension } from "@kvorum/server/extension";
import { checkBeforeServing, start } from "./start.ts";

/** Rejects the keys that `kvorum cert revoke` has revoked. See docs/operate/certificates.md. */
export const revocations: Extension = {
  name: "revocations",
  flags: {},
  isEnabled: () => true,
  load: async () => ({ start, checkBeforeServing }),
};
