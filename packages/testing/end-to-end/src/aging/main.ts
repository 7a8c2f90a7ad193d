/** Runs the aging drill on the current Node.js. Each argument is SCENARIO or SCENARIO:ACTIVITY,ACTIVITY. */

import { apis } from "./apis.ts";
import { connections } from "./connections.ts";
import { Fixture } from "./fixture.ts";
import { library } from "./library.ts";
import { peers, storage } from "./operations.ts";
import { findLeaks, type Scenario } from "./rounds.ts";

const SCENARIOS = new Map<string, Scenario>(
  Object.entries({
    library,
    apis,
    tokens: connections("simple"),
    jwt: connections("jwt"),
    storage,
    peers,
  }),
);

for (const argument of process.argv.length > 2 ? process.argv.slice(2) : SCENARIOS.keys()) {
  const [name = "", activities] = argument.split(":");
  const scenario = SCENARIOS.get(name);
  if (scenario === undefined) {
    console.error(
      `usage: main.ts [SCENARIO[:ACTIVITY,...]]...\nscenarios: ${[...SCENARIOS.keys()].join(", ")}`,
    );
    process.exit(2);
  }
  const startMs = performance.now();
  await using fixture = new Fixture();
  const leaks = await findLeaks(fixture, await scenario(fixture), activities?.split(",") ?? []);
  const seconds = Math.round((performance.now() - startMs) / 1000);
  const outcome = leaks.length === 0 ? "ok" : "these objects grew in every round";
  console.log(
    [`${argument} on Node.js ${process.version}, ${seconds} s: ${outcome}`, ...leaks].join("\n  "),
  );
  if (leaks.length > 0) process.exitCode = 1;
}
