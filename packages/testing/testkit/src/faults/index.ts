/** `@kvorum/testkit/faults`: runs a feature's logic under simulated faults. See the package's README. */

export { type SimulatedExtension, simulateExtension } from "./extension-host.ts";
export { SimulatedHost } from "./host.ts";
export { FaultyObjectStore, type ObjectStoreClient } from "./object-store.ts";
export { SimulatedProcess } from "./process.ts";
export { runSeeds } from "./seeds.ts";
export { FaultWorld } from "./world.ts";
