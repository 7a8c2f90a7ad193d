// npm run explore: runs the randomized tests on new seeds.

import { randomInt } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { constants, getPriority, setPriority } from "node:os";
import { relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { installAndBuild, shareCompileCache, unsetExtraCaCertificates } from "../setup.mjs";
import { root } from "../workspaces.mjs";
import { runBatch } from "./batch.mjs";
import { explore } from "./exploration.mjs";
import { SEARCHES } from "./searches.mjs";

/** Only detects a hang. A batch takes seconds, or up to two minutes with real clusters. */
const TIMEOUT_MS = 10 * 60_000;
const USAGE = `Usage: npm run explore -- [--minutes N] [--jobs N] [--failures FILE] [SEARCH]...

Runs randomized tests on new seeds, and exits with 1 if a seed fails or none passes. With CI set,
every search must pass a seed.

  --minutes N      start no further seeds after this time (default: 10)
  --jobs N         the number of concurrent searches (default: 2)
  --failures FILE  keep failing seeds in FILE, and replay them in each run until they pass. A
                   replay of crash-cycles or operations can pass by chance, so remove their seeds
                   by hand

Searches: ${SEARCHES.map(({ name }) => name).join(", ")}`;

const searchOf = (name) => SEARCHES.find((search) => search.name === name);

function readArguments() {
  const string = { type: "string" };
  const options = { minutes: string, jobs: string, failures: string, help: { type: "boolean" } };
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    const [minutes, jobs] = [Number(values.minutes ?? 10), Number(values.jobs ?? 2)];
    if (!(minutes > 0)) throw new Error("--minutes must be a positive number");
    if (!(Number.isInteger(jobs) && jobs > 0)) throw new Error("--jobs must be a positive integer");
    const path = values.failures && resolve(process.env.INIT_CWD ?? "", values.failures);
    const known = path && existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : [];
    for (const name of [...positionals, ...known.map((batch) => batch.name)])
      if (searchOf(name) === undefined) throw new Error(`unknown search ${name}`);
    // An unwritable file must fail now, instead of at the first failing seed.
    saveFailures(path, known);
    const searches = positionals.length > 0 ? positionals.map(searchOf) : SEARCHES;
    return { durationMs: minutes * 60_000, jobs, searches, known, path };
  } catch (error) {
    console.error(`npm run explore: ${error.message}\n\n${USAGE}`);
    process.exit(2);
  }
}

function saveFailures(path, failures) {
  if (!path) return;
  writeFileSync(`${path}.tmp`, JSON.stringify(failures));
  renameSync(`${path}.tmp`, path);
}

function replayCommand({ file, pattern }, seeds) {
  const name = pattern === undefined ? "" : ` --name '${pattern}'`;
  return `KVORUM_SEEDS=${seeds} npm test -- ${relative(root, file)}${name}`;
}

async function run(search, seeds) {
  const batch = { ...search, seeds, timeoutMs: TIMEOUT_MS };
  const { outcome, details } = await runBatch(batch);
  const minutes = (process.uptime() / 60).toFixed(1).padStart(5);
  console.log(`${minutes} min  ${search.name.padEnd(15)} ${outcome.padEnd(7)} ${seeds}`);
  if (details !== undefined) console.log(details);
  if (outcome === "failed") console.log(`Replay: ${replayCommand(search, seeds)}`);
  return outcome;
}

const options = readArguments();
await installAndBuild({ types: "skip" });
unsetExtraCaCertificates();
shareCompileCache();
// A member that inherits niceness 0 raises its priority, and would starve the other searches.
setPriority(Math.max(1, getPriority()));
// A normal exit also stops the running batches.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
  process.on(signal, () => process.exit(128 + constants.signals[signal]));

const { totals, failures } = await explore({
  ...options,
  nowMs: () => performance.now(),
  randomSeed: () => randomInt(1_000_000, 2 ** 31),
  run,
  save: (batches) => saveFailures(options.path, batches),
});
console.log("\nSeeds that passed");
for (const { search, passedCount, spentMs, state } of totals) {
  const result = spentMs === 0 ? "not run" : state === "skipped" ? state : passedCount;
  console.log(`  ${search.name.padEnd(15)} ${result}`);
}
for (const { name, seeds } of failures) {
  const search = searchOf(name);
  console.log(`Failed: ${replayCommand(search, seeds)}`);
  if (search.isClearedByHand && options.path)
    console.log(`  Once the cause is fixed, remove ${name} ${seeds} from ${options.path}`);
}
const passing = totals.filter(({ passedCount }) => passedCount > 0);
const isIncomplete = passing.length < (process.env.CI ? totals.length : 1);
if (isIncomplete) console.error("npm run explore: not every search has passed a seed");
process.exitCode = failures.length > 0 || isIncomplete ? 1 : 0;
