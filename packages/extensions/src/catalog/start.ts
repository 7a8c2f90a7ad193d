import type { ExtensionHost } from "@kvorum/server/extension";
import type { Flags } from "./flags.ts";
import { sharedCatalog } from "./shared-catalog.ts";

export function start(host: ExtensionHost<Flags>): void {
  sharedCatalog(host);
}
