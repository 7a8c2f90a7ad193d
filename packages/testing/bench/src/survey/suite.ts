/** Runs a suite of the survey as a scenario: at a usual size, and then at ten times that size. */

import { skipWithout } from "@kvorum/testkit";
import type { Figure, Scenario } from "../scenarios/scenario.ts";
import { type Measurement, Pass } from "./pass.ts";
import { Side } from "./side.ts";

export interface Suite {
  readonly name: string;
  /** Each case starts a new process, so a warm-up pass would have no effect. */
  readonly isAlwaysCold?: boolean;
  readonly hasNoPeer?: boolean;
  /** The executables that must be on PATH. */
  readonly needs?: readonly string[];
  /** Starts the processes, and returns the function that runs a pass, or null to skip this server. */
  start(side: Side): Promise<((pass: Pass) => Promise<void>) | null>;
}

const GROWTH = 10;
const QUICK_SCALE = 0.02;

export function surveyScenario(suite: Suite): Scenario {
  return {
    name: `survey ${suite.name}`,
    findMissing: () =>
      suite.needs?.find((name) => skipWithout(name) !== false)?.concat(" on PATH") ?? null,
    async run(site) {
      const side = new Side(site);
      const run = suite.hasNoPeer === true && !side.isKvorum ? null : await suite.start(side);
      if (run === null) return [];
      const scale = site.options.isQuick ? QUICK_SCALE : 1;
      const measure = async (label: string, factor: number) => {
        const pass = new Pass(side, { label, factor, scale });
        await run(pass);
        return pass.measurements;
      };
      if (suite.isAlwaysCold !== true) await measure("cold", 1);
      const usual = await measure("usual", 1);
      const large = await measure("large", GROWTH);
      return [...large].flatMap(([name, measurement]) =>
        figuresOf(name, measurement, usual.get(name)!),
      );
    },
  };
}

function figuresOf(name: string, large: Measurement, usual: Measurement): Figure[] {
  const better = "less";
  const extrapolatedMs = (usual.cpuMs * large.units) / usual.units;
  return [
    { name: `${name}; CPU`, value: large.cpuMs, unit: "ms", better },
    { name: `${name}; CPU at the usual size's rate`, value: extrapolatedMs, unit: "ms", better },
    { name: `${name}; wall`, value: large.wallMs, unit: "ms", better },
    { name: `${name}; memory`, value: large.memoryBytes / 2 ** 20, unit: "MB", better },
  ];
}
