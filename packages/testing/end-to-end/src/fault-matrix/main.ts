/** The fault matrix: `npm run faults`. Exits with 1 if a cell fails, and with 2 if it cannot run. */

import { parseArgs } from "node:util";
import {
  buildRelease,
  clusterPrograms,
  messageOf,
  type ServerCommand,
  skipWithoutPrograms,
  skipWithoutRelease,
} from "@kvorum/testkit";
import { CELLS } from "./faults.ts";
import { type RunResult, runCells, skipMatrix } from "./run-cells.ts";
import { formatTable } from "./table.ts";
import { checkCells, formatVerdict } from "./verdict.ts";

const USAGE = `usage: npm run faults -- [PATTERN] [OPTIONS]

Checks how clients fare under faults on this build, against fixed expectations.

  PATTERN            only the cells whose names match this regular expression
  --jobs N           the number of cells that are checked concurrently (default 3)
  --flag=FLAG        pass FLAG to the members of the tested build; may be repeated
  --commit REVISION  test that commit instead of this build
  --errors           print the failed calls of the tested build
  --compare          instead of checking the counts, report them next to those of the last
                     release and Go etcd 3.7

Cells: ${CELLS.map(({ name }) => `\n  ${name}`).join("")}`;

function parseOptions() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        jobs: { type: "string", default: "3" },
        flag: { type: "string", multiple: true, default: [] },
        compare: { type: "boolean" },
        commit: { type: "string" },
        errors: { type: "boolean" },
        help: { type: "boolean" },
      },
    });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    if (!/^[1-9]\d*$/.test(values.jobs)) throw new Error("--jobs must be a positive integer");
    const cells = CELLS.filter(({ name }) => new RegExp(positionals.join("|")).test(name));
    if (cells.length === 0) throw new Error("no cell matches");
    const missing =
      skipMatrix() ||
      skipWithoutPrograms(["kvorum"]) ||
      (values.compare && (skipWithoutPrograms(["go-3.7"]) || skipWithoutRelease()));
    if (missing) throw new Error(missing);
    return { ...values, cells, jobs: Number(values.jobs) };
  } catch (error) {
    console.error(`${messageOf(error)}\n\n${USAGE}`);
    process.exit(2);
  }
}

const { cells, jobs, flag, commit, compare, errors } = parseOptions();
const build =
  commit === undefined
    ? clusterPrograms(["kvorum"])[0]!
    : (await buildRelease({ version: commit, commit })).server;
const tested: ServerCommand = { ...build, argv: [...build.argv, ...flag] };

/** @param results - the result on each of `servers`. The tested build comes first. */
function print(name: string, servers: readonly ServerCommand[], results: readonly RunResult[]) {
  const builds = results.map((result) => (result instanceof Error ? null : result));
  console.log(`\n${formatTable(name, builds)}`);
  for (const [index, result] of results.entries())
    if (result instanceof Error) console.log(`  ${servers[index]!.label}: ${result.message}`);
  for (const [client, { failures }] of (errors && builds[0]) || []) {
    for (const { atMs, error } of failures)
      console.log(`  ${client}, at ${Math.round(atMs)} ms: ${error}`);
  }
}

if (compare) {
  // Go etcd recovers with the least CPU time, so it runs between the other two.
  const servers = [tested, ...clusterPrograms(["go-3.7"]), (await buildRelease()).server];
  console.log(`Each field shows ${servers.map(({ label }) => label).join(" / ")}.`);
  for (const cell of cells) {
    const results = await runCells(servers.map((server) => ({ cell, server })));
    print(cell.name, servers, results);
    if (results[0] instanceof Error) process.exitCode = 1;
  }
} else {
  const verdicts = await checkCells(cells, jobs, async (batch) => {
    const results = await runCells(batch.map((cell) => ({ cell, server: tested })));
    for (const [index, result] of results.entries()) print(batch[index]!.name, [tested], [result]);
    return results;
  });
  console.log(`\n${verdicts.map(formatVerdict).join("\n")}`);
  if (verdicts.some(({ state }) => state === "failed")) process.exitCode = 1;
}
