export { MemoryDestination } from "./memory-destination.ts";
export { Seaweed } from "./seaweed.ts";
export { HOUR_MS, SketchedArchive } from "./sketched-archive.ts";
