import type { ExtensionHost } from "@kvorum/server/extension";
import type { Flags } from "./flags.ts";
import { Maintainer } from "./maintainer.ts";

export function start(host: ExtensionHost<Flags>): void {
  const maintainer = new Maintainer(host);
  host.publishStatus(() => maintainer.section());
  host.run("maintain", () => maintainer.run());
}
