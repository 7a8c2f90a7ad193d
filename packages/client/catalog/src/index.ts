/** The service catalog without I/O: keys, values, the in-memory view and the health state machines. */

export { assignedChecker, canCheck } from "./checking/assignment.ts";
export { Checker, type CheckerPorts } from "./checking/checker.ts";
export { followsPeersUntilMs } from "./checking/flap-damping.ts";
export type { HealthWrite } from "./checking/instance-monitor.ts";
export { ProbeLoop, type TimePorts } from "./checking/probe-loop.ts";
export * from "./model/address.ts";
export * from "./model/assessment.ts";
export * from "./model/check.ts";
export * from "./model/definition.ts";
export * from "./model/fields.ts";
export * from "./model/free-space.ts";
export * from "./model/keys.ts";
export * from "./model/limits.ts";
export * from "./model/listing.ts";
export * from "./model/permissions.ts";
export * from "./model/records.ts";
export * from "./model/saved-drain.ts";
export * from "./model/secrets.ts";
export * from "./reports/reports.ts";
export * from "./view/catalog-view.ts";
export { encodeImported } from "./view/imported.ts";
export * from "./view/instance.ts";
export { estimateBytes, KeyBudget, type KeyOwner } from "./view/key-budget.ts";
export type { Services } from "./view/service-table.ts";
