import { layoutProblem } from "@kvorum/catalog";
import type { Extension } from "@kvorum/server/extension";
import { type Flags, flags, layoutOf } from "./flags.ts";

export const catalog: Extension<Flags> = {
  name: "catalog",
  flags,
  validate(settings) {
    const problem = layoutProblem(layoutOf(settings));
    return (
      problem && `invalid --catalog-prefix, --catalog-read-prefixes or --datacenter: ${problem}`
    );
  },
  isEnabled: (settings) => settings.flags["enable-catalog"],
  load: () => import("./start.ts"),
};
