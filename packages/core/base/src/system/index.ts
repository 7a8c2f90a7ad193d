/** Default system-backed implementations for callers to inject into pure code. */
export { referencedTimers, systemClock, unreferencedTimers } from "./clock.ts";
export { freePorts } from "./free-ports.ts";
export { pause } from "./pause.ts";
export { allowManyListeners, joinSignals, onAbortUntil } from "./signals.ts";
