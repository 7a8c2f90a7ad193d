import type { Scenarios } from "./scenario.ts";

export const keyScenarios: Scenarios = {};
