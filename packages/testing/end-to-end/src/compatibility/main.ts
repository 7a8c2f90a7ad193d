/** The command line of `npm run compat`. */

import { parseArgs } from "node:util";
import {
  buildRelease,
  kvorumServer,
  LAST_RELEASE,
  messageOf,
  RELEASES,
  repositoryRoot,
} from "@kvorum/testkit";
import { DEFAULT_PARTS, findBreaks, PARTS } from "./gate.ts";

const USAGE = `Usage: npm run compat -- [options] [${Object.keys(PARTS).join("|")}]...

Finds what works with a release and not with this build. Exits with 1 if it finds a break, and
with 2 if a check cannot run. The part capacity runs only if it is named. KVORUM_SEEDS selects the
seeds of the library's programs.

  --baseline REVISION   a version from 0.3.0 on, or a commit (default: ${LAST_RELEASE.version})
  --candidate REVISION  a version or a commit to examine instead of this build
  --all                 include the slow tests and more seeds`;

function build(revision: string) {
  const release = RELEASES.find(
    ({ version, commit }) => revision === version || revision.startsWith(commit),
  );
  return buildRelease(release ?? { version: revision, commit: revision });
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      baseline: { type: "string", default: LAST_RELEASE.version },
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
  const baseline = await build(values.baseline);
  const candidate =
    values.candidate === undefined
      ? { root: repositoryRoot, server: kvorumServer()! }
      : await build(values.candidate);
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
