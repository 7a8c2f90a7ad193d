import type { Extension } from "@kvorum/server/extension";
import { type Flags, flags, isPlainApiEnabled } from "./flags.ts";

/** The v3 keys over plain HTTP, without base64. See docs/plain-api.md. */
export const plainApi: Extension<Flags> = {
  name: "plain-api",
  flags,
  isEnabled: isPlainApiEnabled,
  load: () => import("./start.ts"),
};
