/** Default system-backed implementations for callers to inject into pure code. */
export { systemClock, systemTimers, wakefulTimers } from "./clock.ts";
export { freePorts } from "./free-ports.ts";
