/** The fault matrix: `npm run faults`. Exits with 1 if a cell fails, and with 2 if it cannot run. */

import { parseArgs } from "node:util";
import {
  buildRelease,
  clusterPrograms,
  messageOf,
  skipWithoutPrograms,
  skipWithoutRelease,
} from "@kvorum/testkit";
import type { Outcomes } from "./application.ts";
import { formatTable } from "./comparison.ts";
import { CELLS, type Cell } from "./faults.ts";
import { runCell, skipMatrix } from "./run-cell.ts";
import { checkCell, formatVerdict } from "./verdict.ts";

const USAGE = `usage: npm run faults -- [PATTERN] [--runs N] [--commit REVISION] [--errors]

Compares how clients fare under faults on this build, the last release and Go etcd 3.7.

  PATTERN            only the cells whose names match this regular expression
  --runs N           a cell fails if the same count is worse in N runs in a row (default 3).
                     A safety violation fails it in any run
  --commit REVISION  test that commit instead of this build
  --errors           print the failed calls of the tested build

Cells: ${CELLS.map(({ name }) => `\n  ${name}`).join("")}`;

function parseOptions() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        runs: { type: "string", default: "3" },
        commit: { type: "string" },
        errors: { type: "boolean" },
        help: { type: "boolean" },
      },
    });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    if (!/^[1-9]\d*$/.test(values.runs)) throw new Error("--runs must be a positive integer");
    const cells = CELLS.filter(({ name }) => new RegExp(positionals.join("|")).test(name));
    if (cells.length === 0) throw new Error("no cell matches");
    const missing =
      skipMatrix() || skipWithoutPrograms(["kvorum", "go-3.7"]) || skipWithoutRelease();
    if (missing) throw new Error(missing);
    return { ...values, cells, runs: Number(values.runs) };
  } catch (error) {
    console.error(`${messageOf(error)}\n\n${USAGE}`);
    process.exit(2);
  }
}

const { cells, runs, commit, errors } = parseOptions();
const [current, go] = clusterPrograms(["kvorum", "go-3.7"]);
const tested =
  commit === undefined ? current! : (await buildRelease({ version: commit, commit })).server;
const servers = [tested, (await buildRelease()).server, go!];
const labels = servers.map(({ label }) => label);

async function runAndPrint(cell: Cell, run: number): Promise<Outcomes[]> {
  const builds = await runCell(cell, servers);
  console.log(`\n${formatTable(`${cell.name}, run ${run}`, builds)}`);
  for (const [client, { failures }] of errors ? builds[0]! : []) {
    for (const { atMs, error } of failures)
      console.log(`  ${client}, at ${Math.round(atMs)} ms: ${error}`);
  }
  return builds;
}

console.log(`Each field shows ${labels.join(" / ")}.`);
const summary: string[] = [];
for (const cell of cells) {
  const verdict = await checkCell((run) => runAndPrint(cell, run), labels, runs);
  if (verdict.problems.length > 0) process.exitCode = 1;
  summary.push(...formatVerdict(cell.name, verdict));
}
console.log(`\n${summary.join("\n")}`);
