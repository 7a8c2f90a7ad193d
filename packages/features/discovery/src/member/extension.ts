import { layoutProblem } from "@kvorum/catalog/settings";
import type { Extension } from "@kvorum/server/extension";
import { AllowList } from "../probing/allow-list.ts";
import { type Flags, flags, layoutOf } from "./flags.ts";

export const catalog: Extension<Flags> = {
  name: "catalog",
  flags,
  validate(settings) {
    if (settings.flags["health-check-allow"].length > 0 && !settings.flags["enable-catalog"])
      return "--health-check-allow needs --enable-catalog";
    try {
      void new AllowList(settings.flags["health-check-allow"]);
    } catch (error) {
      return `invalid --health-check-allow: ${(error as Error).message}`;
    }
    const problem = layoutProblem(layoutOf(settings));
    return (
      problem && `invalid --catalog-prefix, --catalog-read-prefixes or --datacenter: ${problem}`
    );
  },
  isEnabled: (settings) => settings.flags["enable-catalog"],
  load: () => import("./start.ts"),
};
