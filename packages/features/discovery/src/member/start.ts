import { addApiFeature } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import { catalogFeature } from "./api/feature.ts";
import { keepFailedHosts } from "./failed-hosts/keeper.ts";
import type { Flags } from "./flags.ts";
import { MemberChecker } from "./member-checker.ts";
import { createCatalogMetrics, measureView } from "./metrics.ts";
import { sharedCatalog } from "./shared-catalog.ts";

export function start(host: ExtensionHost<Flags>): void {
  const follower = sharedCatalog(host);
  const metrics = createCatalogMetrics(host.metrics);
  const checker = new MemberChecker(host, follower.view, metrics);
  host.metrics.onScrape(() => {
    measureView(metrics, follower.view);
    checker.measure();
  });
  host.run("run health checks", () => checker.run());
  keepFailedHosts(host, follower.view);
  addApiFeature(host, catalogFeature(follower));
}
