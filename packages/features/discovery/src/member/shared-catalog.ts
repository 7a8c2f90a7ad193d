import { FeatureAssertionError } from "@kvorum/base";
import { CatalogView, memoryLimits } from "@kvorum/catalog";
import { localClient } from "@kvorum/feature-kit/local-client";
import { ViewFollower } from "@kvorum/library/catalog";
import { type ExtensionHost, processHeap, SharedKey } from "@kvorum/server/extension";
import { serveAdmission } from "./admission.ts";
import { type LayoutFlags, layoutOf } from "./flags.ts";

const FOLLOWER = new SharedKey<{ follower: ViewFollower; stopping: AbortSignal }>(
  "catalog follower",
);

/**
 * Returns the member's single shared copy of the catalog, and starts it on first use. Call this
 * function from an extension's `start`. The view loads without a quorum and keeps its state while
 * the quorum is lost. The first caller keeps the view up to date, so a failed assertion that stops
 * that extension also stops the later callers.
 */
export function sharedCatalog(
  host: Omit<ExtensionHost, "flags" | "isSet"> & Pick<ExtensionHost<LayoutFlags>, "flags">,
): ViewFollower {
  const [existing] = host.provided(FOLLOWER);
  if (existing !== undefined) {
    const { follower, stopping } = existing;
    stopping.addEventListener("abort", () => {
      if (stopping.reason instanceof FeatureAssertionError)
        host.reportFailure("catalog", stopping.reason);
    });
    return follower;
  }
  const view = new CatalogView(layoutOf(host), memoryLimits(processHeap().limitBytes));
  const follower = new ViewFollower(localClient(host, "system"), view, {
    serializable: true,
    inOrder: true,
  });
  host.provide(FOLLOWER, { follower, stopping: host.stopping });
  host.run("follow the catalog", () => follower.run(host.stopping));
  serveAdmission(host, follower);
  return follower;
}
