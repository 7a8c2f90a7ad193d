/** The machine that owners bring to pure code, for those that have nothing else in mind. */
export { systemClock, systemTimers, wakefulTimers } from "./clock.ts";
export { freePorts } from "./free-ports.ts";
