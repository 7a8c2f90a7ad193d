import { CatalogView, memoryLimits } from "@kvorum/catalog";
import { localClient } from "@kvorum/feature-kit/local-client";
import { CatalogFollower } from "@kvorum/library/catalog";
import { type ExtensionHost, processHeap, SharedKey } from "@kvorum/server-core/extension";
import { type LayoutFlags, layoutOf } from "./flags.ts";

const FOLLOWER = new SharedKey<CatalogFollower>("catalog follower");

/**
 * Returns the member's single shared copy of the catalog, and starts it on first use. Call this
 * function from an extension's `start`. The view loads without a quorum and keeps its state while
 * the quorum is lost.
 */
export function sharedCatalog(
  host: Omit<ExtensionHost, "flags" | "isSet"> & Pick<ExtensionHost<LayoutFlags>, "flags">,
): CatalogFollower {
  const [existing] = host.provided(FOLLOWER);
  if (existing !== undefined) return existing;
  const view = new CatalogView(layoutOf(host), memoryLimits(processHeap().limitBytes));
  const follower = new CatalogFollower(localClient(host, "system"), view, { serializable: true });
  host.provide(FOLLOWER, follower);
  host.run("follow the catalog", () => follower.run(host.stopping));
  return follower;
}
