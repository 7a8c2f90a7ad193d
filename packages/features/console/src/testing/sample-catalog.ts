/** Services in every state, for the tests and screenshots of the Services page. */

import { setTimeout } from "node:timers/promises";
import type { ConsoleCluster } from "./console-cluster.ts";

/**
 * These flags allow no probe targets, and all checks are heartbeats, so the members open no
 * connections to targets.
 */
export const CATALOG_FLAGS = ["--enable-catalog", "--datacenter=eu-west"];

// biome-ignore format: one line per instance
const INSTANCES = [
  ["checkout", "checkout-1", "10.0.1.11:8080", "web-1", ["v2", "http"], "passing", "ready"],
  ["checkout", "checkout-2", "10.0.1.12:8080", "web-2", ["v2", "http"], "critical", "cannot reach the orders database"],
  ["checkout", "checkout-3", "10.0.1.13:8080", "web-3", ["v3", "canary"], "warning", "the queue is 90% full"],
  ["gateway", "gateway-1", "10.0.1.11:443", "web-1", ["public"], "passing", "ready"],
  ["gateway", "gateway-2", "10.0.1.12:443", "web-2", ["public"], "passing", "ready"],
  ["search", "search-1", "10.0.2.21:9200", "search-1", ["grpc"], "passing", "ready"],
  ["search", "search-2", "10.0.2.22:9200", "search-2", ["grpc"], "passing", "ready"],
] as const;

export async function loadSampleCatalog(fixture: ConsoleCluster): Promise<void> {
  const hasCheckers = async () =>
    (await (await fetch(`${fixture.member.clientUrl}/metrics`)).text()).includes(
      "\nkvorum_catalog_checkers 3\n",
    );
  while (!(await hasCheckers())) await setTimeout(20);
  const checks = [{ type: "ttl", id: "ready", ttlSeconds: 3600 }];
  for (const [service, id, address, node, tags, state, reason] of INSTANCES) {
    const path = `services/${service}/${id}`;
    await fixture.api("PUT", path, { address, node, tags, metadata: { zone: "a" }, checks });
    await fixture.api("POST", `${path}/beat?state=${state}&reason=${encodeURIComponent(reason)}`);
  }
  await fixture.api("PUT", "nodes/search-2/drain?reason=kernel%20upgrade");
  await fixture.put({
    "kvorum/catalog/imports/us-east": '{"order":0}',
    "kvorum/catalog/imports/us-east/live": "",
    "kvorum/catalog/remote/us-east/billing/billing-1": '{"address":"10.8.0.5:8080"}',
  });
}
