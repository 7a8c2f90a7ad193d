/**
 * Runs a scenario against several servers, one at a time. The server order alternates between
 * rounds.
 */

import type { ServerCommand } from "@kvorum/testkit";
import type { Recorder } from "../recorder.ts";
import { acceptsFlag } from "../server-flags.ts";
import { missingFor, type Scenario, ScenarioSite, type SiteOptions } from "./scenario.ts";

export async function compareScenario(
  scenario: Scenario,
  options: Omit<SiteOptions, "command"> & {
    readonly servers: readonly ServerCommand[];
    readonly rounds: number;
    readonly recorder: Recorder;
  },
): Promise<void> {
  const { name, needsFlag } = scenario;
  const { rounds, recorder, log } = options;
  const missing = missingFor(scenario);
  if (missing !== null) return log(`${name}: skipped, it requires ${missing}`);
  const servers = options.servers.filter((server) => {
    if (needsFlag === undefined || !server.isKvorum || acceptsFlag(server, needsFlag)) return true;
    log(`${server.label} ${name}: skipped, this release has no ${needsFlag}`);
    return false;
  });
  for (let round = 0; round < (scenario.runsOnce === true ? 1 : rounds); round++) {
    for (const command of round % 2 === 0 ? servers : servers.toReversed()) {
      await recorder.measure({ case: name, server: command.label, round }, async () => {
        const site = new ScenarioSite({ ...options, command });
        try {
          return await scenario.run(site);
        } finally {
          await site.dispose();
        }
      });
    }
  }
}
