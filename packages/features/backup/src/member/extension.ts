import type { Extension } from "@kvorum/server/extension";
import { type Flags, flags, validate } from "./flags.ts";

/** Continuous backup to a directory or S3. See docs/operate/backup.md. */
export const backup: Extension<Flags> = {
  name: "backup",
  flags,
  validate,
  isEnabled: (settings) => settings.flags["backup-url"] !== "",
  load: () => import("./start.ts"),
};
