import type { Extension } from "@kvorum/server/extension";
import { type Flags, flags } from "./flags.ts";

/** Automatic defragmentation and recovery from a full quota. See docs/operate/maintenance.md. */
export const space: Extension<Flags> = {
  name: "space",
  flags,
  validate: (settings) =>
    settings.flags["auto-space-min-history"] < 0
      ? "--auto-space-min-history must not be negative"
      : null,
  isEnabled: (settings) => settings.flags["auto-defrag"] || settings.flags["auto-space-recovery"],
  load: () => import("./start.ts"),
};
