/** The command line of `npm run compat`. */

import { parseArgs } from "node:util";
import {
  buildRelease,
  kvorumServer,
  LAST_RELEASE,
  messageOf,
  repositoryRoot,
} from "@kvorum/testkit";
import { DEFAULT_PARTS, findBreaks, PARTS } from "./gate.ts";

const USAGE = `Usage: npm run compat -- [options] [${Object.keys(PARTS).join("|")}]...

Finds what works with ${LAST_RELEASE.version} and not with this build. Exits with 1 if it finds a break, and
with 2 if a check cannot run. The part capacity runs only if it is named. KVORUM_SEEDS selects the
seeds of the library's programs.

  --candidate REVISION  a commit to examine instead of this build
  --all                 include the slow tests and more seeds`;

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      candidate: { type: "string" },
      all: { type: "boolean", default: false },
      help: { type: "boolean", short: "h" },
    },
  });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  const unknown = positionals.find((name) => !Object.hasOwn(PARTS, name));
  if (unknown !== undefined) throw new Error(`unknown part ${unknown}\n\n${USAGE}`);
  const baseline = await buildRelease();
  const candidate =
    values.candidate === undefined
      ? { root: repositoryRoot, server: kvorumServer()! }
      : await buildRelease({ version: values.candidate, commit: values.candidate });
  let [count, skipped] = [0, 0];
  for (const part of positionals.length > 0 ? positionals : DEFAULT_PARTS) {
    const log = (line: string) => console.log(`${part}: ${line}`);
    const breaks = await findBreaks(part as keyof typeof PARTS, {
      baseline,
      candidate,
      isFull: values.all,
      log,
      skip(reason) {
        log(`SKIPPED ${reason}`);
        skipped++;
      },
    });
    for (const description of breaks) log(`BREAK ${description}`);
    count += breaks.length;
  }
  console.log(`breaks since ${baseline.server.label}: ${count}, skipped checks: ${skipped}`);
  if (count > 0) return 1;
  return skipped > 0 ? 2 : 0;
}

process.exitCode = await main().catch((error: unknown) => {
  console.error(`npm run compat: ${messageOf(error)}`);
  return 2;
});
