import { type Extension, parseRotation } from "@kvorum/server/extension";
import { type Flags, flags } from "./flags.ts";

export const audit: Extension<Flags> = {
  name: "audit",
  flags,
  validate(settings) {
    if (settings.flags["audit-log-path"] === "") {
      // An explicit `strict` promises a protection, and `drop` does not.
      const orphan = (Object.keys(flags) as (keyof Flags)[]).find((name) =>
        name === "audit-mode"
          ? settings.isSet(name) && settings.flags[name] !== "drop"
          : settings.flags[name] !== flags[name].initial,
      );
      return orphan === undefined ? null : `--${orphan} requires --audit-log-path`;
    }
    if (!["drop", "strict"].includes(settings.flags["audit-mode"])) {
      return '--audit-mode must be "drop" or "strict"';
    }
    const rotation = parseRotation(settings.flags["audit-log-rotation-config-json"]);
    return typeof rotation === "string" ? `--audit-log-rotation-config-json: ${rotation}` : null;
  },
  isEnabled: (settings) => settings.flags["audit-log-path"] !== "",
  load: () => import("./start.ts"),
};
