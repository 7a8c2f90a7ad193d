/**
 * Runs scenarios against several servers, one at a time. The server order alternates between
 * rounds.
 */

import type { ServerCommand } from "@kvorum/testkit";
import { canRun, type Figure, type Scenario, ScenarioSite, type SiteOptions } from "./scenario.ts";

export interface ScenarioMeasurement {
  readonly server: string;
  readonly scenario: string;
  readonly round: number;
  readonly figures: readonly Figure[];
}

export async function compareScenarios(
  options: Omit<SiteOptions, "command"> & {
    readonly servers: readonly ServerCommand[];
    readonly scenarios: readonly Scenario[];
    readonly rounds: number;
  },
): Promise<ScenarioMeasurement[]> {
  const { servers, scenarios, rounds, log } = options;
  const measurements: ScenarioMeasurement[] = [];
  for (const scenario of scenarios) {
    if (!canRun(scenario)) {
      log(`${scenario.name}: left out, there is no ${scenario.needs} on PATH`);
      continue;
    }
    for (let round = 0; round < (scenario.runsOnce === true ? 1 : rounds); round++) {
      for (const command of round % 2 === 0 ? servers : [...servers].reverse()) {
        const site = new ScenarioSite({ ...options, command });
        try {
          const figures = await scenario.run(site);
          const text = figures.map(
            ({ name, value, unit }) => `${name} ${value.toFixed(1)} ${unit}`,
          );
          log(`${command.label} ${scenario.name} round ${round + 1}: ${text.join("; ")}`);
          measurements.push({ server: command.label, scenario: scenario.name, round, figures });
        } finally {
          await site.dispose();
        }
      }
    }
  }
  return measurements;
}
