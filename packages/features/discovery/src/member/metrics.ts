import { type CatalogView, HEALTH_STATES, uncheckedCount } from "@kvorum/catalog";
import { counter, createMetrics, gauge, type MetricsRegistry } from "@kvorum/telemetry";

// biome-ignore format: one line per metric
const table = {
  instances: gauge("kvorum_catalog_instances", "Local service instances, by state. A drained instance is counted only as drained.", "state"),
  servicesDown: gauge("kvorum_catalog_services_down", "Local services that have a critical instance and no listed one."),
  unchecked: gauge("kvorum_catalog_unchecked_instances", "Instances whose checks no live member runs."),
  checkers: gauge("kvorum_catalog_checkers", "Members that run health checks."),
  unreadable: gauge("kvorum_catalog_unreadable_keys", "Catalog keys that are ignored because their value is invalid."),
  incomplete: gauge("kvorum_catalog_incomplete", "1 if this member ignores catalog keys because of the catalog's memory limits."),
  expiredImports: gauge("kvorum_catalog_expired_imports", "Imported data centers whose copies have expired or are incomplete."),
  assigned: gauge("kvorum_catalog_assigned_instances", "Instances that this member checks."),
  waitingProbes: gauge("kvorum_catalog_waiting_probes", "Probes that are due but wait for a free slot."),
  probes: counter("kvorum_catalog_probes_total", "Probes made by this member, by type and result.", "type", "state"),
  writes: counter("kvorum_catalog_writes_total", "Health changes that this member tried to write: committed, conflict or failed.", "result"),
  resignations: counter("kvorum_catalog_resignations_total", "Times that this member handed its checks to others because most of them failed together."),
};

export type CatalogMetrics = ReturnType<typeof createCatalogMetrics>;

export function createCatalogMetrics(registry: MetricsRegistry) {
  return createMetrics(registry, table);
}

export function measureView(metrics: CatalogMetrics, view: CatalogView): void {
  const counts = { passing: 0, warning: 0, critical: 0, drained: 0 };
  const failing = new Set<string>();
  const listed = new Set<string>();
  for (const { service, state, drain, isListed } of view.local.all()) {
    counts[drain === null ? state : "drained"]++;
    if (isListed) listed.add(service);
    else if (drain === null && state === "critical") failing.add(service);
  }
  for (const state of [...HEALTH_STATES, "drained"] as const)
    metrics.instances.child(state).set(counts[state]);
  metrics.servicesDown.set([...failing].filter((service) => !listed.has(service)).length);
  metrics.unchecked.set(uncheckedCount(view));
  metrics.checkers.set(view.checkers.size);
  metrics.unreadable.set(view.unreadable.size);
  metrics.incomplete.set(Number(view.isIncomplete));
  metrics.expiredImports.set(view.datacenters().filter((one) => !one.isAvailable).length);
}
