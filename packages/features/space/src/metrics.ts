import { counter, createMetrics, gauge, type MetricsRegistry } from "@kvorum/telemetry";
import { blockers } from "./policy.ts";
import { type Action, actions, type SpaceSection } from "./section.ts";

export type CountAction = (action: Action, result: "success" | "failure") => void;

/** Registers all series at startup, so that Prometheus's `increase()` counts the first action. */
export function registerMetrics(
  registry: MetricsRegistry,
  section: () => SpaceSection,
): CountAction {
  const metrics = createMetrics(registry, {
    actions: counter(
      "kvorum_space_actions_total",
      "Compactions, defragmentations and alarm disarms by automatic maintenance.",
      "action",
      "result",
    ),
    blocked: gauge(
      "kvorum_space_blocked",
      "1 while automatic maintenance is needed but cannot proceed for this reason.",
      "reason",
    ),
  });
  for (const action of actions) {
    for (const result of ["success", "failure"]) metrics.actions.child(action, result);
  }
  for (const blocker of blockers) {
    metrics.blocked.child(blocker).readFrom(() => Number(section().blocker === blocker));
  }
  return (action, result) => metrics.actions.child(action, result).increment();
}
