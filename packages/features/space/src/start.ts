import { addApiFeature } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import type { Flags } from "./flags.ts";
import { Maintainer } from "./maintainer.ts";
import { getMaintenance } from "./route.ts";

export function start(host: ExtensionHost<Flags>): void {
  const maintainer = new Maintainer(host);
  host.publishStatus(() => maintainer.section());
  addApiFeature(host, { name: "maintenance", routes: [getMaintenance] });
  host.run("maintain", () => maintainer.run());
}
