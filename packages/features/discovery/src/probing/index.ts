/** `@kvorum/extensions/probing`: the parts of a checker that members and `kvorum agent` share. */
export { writeHealth } from "./health-writer.ts";
export { probeNetwork } from "./network-probe.ts";
