// npm run release:check: runs the checks that precede a release, on the release's Node.js.
// A check that has passed on the same code is not repeated, so an interrupted run can resume, and a
// change to the manual repeats only the checks that read it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { delimiter, join } from "node:path";
import { parseArgs } from "node:util";
import { nodeDirectory } from "../node-runtimes.mjs";
import { install, output } from "../setup.mjs";
import { root } from "../workspaces.mjs";
import { RESULTS, releaseChecks, VM_RELEASE } from "./check-list.mjs";
import { runInOrder } from "./check-order.mjs";
import { treeKey } from "./tree-key.mjs";

install();
const key = treeKey();
const CHECKS = releaseChecks(key);
const names = Object.keys(CHECKS);

const USAGE = `Usage: npm run release:check -- [${names.join("|")}]...

Runs the named checks. By default, runs those that have not passed on this code, and those that read
the manual. Needs root, QEMU, the programs that .ci/run installs, and an idle host. Exits with 0
only if every check has passed.`;

function fail(message) {
  console.error(`release:check: ${message}`);
  process.exit(2);
}

const git = (...args) => output("git", args).trim();

function readArguments() {
  const options = { help: { type: "boolean" } };
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    return { args: positionals, wantsHelp: values.help };
  } catch (error) {
    return fail(`${error.message}\n\n${USAGE}`);
  }
}

const { args, wantsHelp } = readArguments();
if (wantsHelp) {
  console.log(USAGE);
  process.exit(0);
}
const unknown = args.find((name) => !names.includes(name));
if (unknown !== undefined) fail(`unknown check ${unknown}\n\n${USAGE}`);

const commit = git("rev-parse", "HEAD");
const changes = git("status", "--short");
if (changes !== "") fail(`results apply to a commit, but these files have changed:\n${changes}`);
const results = join(root, RESULTS);
mkdirSync(results, { recursive: true });

function pathOf(name) {
  const check = CHECKS[name];
  return join(results, `${check.always ? commit : treeKey(check, { commit })}-${name}.json`);
}

function resultOf(name) {
  const path = pathOf(name);
  return existsSync(path)
    ? JSON.parse(readFileSync(path, "utf8"))
    : { state: "not run", seconds: 0 };
}

function print(name, { state, seconds }) {
  console.log(
    `  ${name.padEnd(15)} ${state.padEnd(7)} ${(seconds / 60).toFixed(1).padStart(6)} min`,
  );
}

const isPending = (name) => resultOf(name).state !== "passed";
const isDue = (name) => CHECKS[name].always || isPending(name);
const env = { ...process.env, PATH: `${nodeDirectory()}${delimiter}${process.env.PATH}` };

/** Returns whether an npm script succeeded. */
async function npmRun({ args, variables }, stdio = "inherit") {
  const child = spawn("npm", ["run", ...args], { cwd: root, env: { ...env, ...variables }, stdio });
  const [status] = await once(child, "exit");
  return status === 0;
}

async function runWithLog(name) {
  const path = join(results, `${name}.log`);
  console.log(`  ${name} runs in the background, and writes to ${path}`);
  const log = openSync(path, "w");
  return npmRun(CHECKS[name], ["ignore", log, log]).finally(() => closeSync(log));
}

const prepared = new Set();
/** Once set, no check is started or recorded. An immediate exit would orphan a running check. */
let hasChanged = false;
const removeVmRelease = () => rmSync(join(root, VM_RELEASE), { recursive: true, force: true });

async function prepare(name) {
  if (!hasChanged && (await npmRun({ args: CHECKS[name].prepare }))) prepared.add(name);
}

async function run(name) {
  if (hasChanged) return;
  const check = CHECKS[name];
  const startMs = performance.now();
  const hasPassed =
    check.lane === "background"
      ? prepared.has(name) && (await runWithLog(name))
      : await npmRun(check);
  hasChanged ||= git("status", "--short") !== "" || git("rev-parse", "HEAD") !== commit;
  if (hasChanged) return;
  const seconds = Math.round((performance.now() - startMs) / 1000);
  const result = { state: hasPassed ? "passed" : "failed", seconds };
  writeFileSync(pathOf(name), JSON.stringify(result));
  print(name, result);
}

removeVmRelease();
await runInOrder(CHECKS, args.length > 0 ? args : names.filter(isDue), { prepare, run });
removeVmRelease();
if (hasChanged) fail(`the commit or its files changed during a check\n${git("status", "--short")}`);

console.log(`\nRelease checks of ${commit}, with the key ${key}`);
for (const name of names) print(name, resultOf(name));
print("total", {
  state: "",
  seconds: names.reduce((sum, name) => sum + resultOf(name).seconds, 0),
});
process.exitCode = names.some(isPending) ? 1 : 0;
