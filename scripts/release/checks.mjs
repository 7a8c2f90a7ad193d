// npm run release:check: runs the checks that precede a release, on the release's Node.js.
// A check that has passed on the same code is not repeated, so an interrupted run can resume, and a
// change to the manual repeats only the checks that read it.

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { nodeDirectory } from "../node-runtimes.mjs";
import { install, output } from "../setup.mjs";
import { root } from "../workspaces.mjs";
import { releaseChecks } from "./check-list.mjs";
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

/** Returns the commit under test. Exits if the files differ from it. */
function cleanCommit() {
  const git = (...args) => output("git", args).trim();
  const changes = git("status", "--short");
  if (changes !== "") fail(`results apply to a commit, but these files have changed:\n${changes}`);
  return git("rev-parse", "HEAD");
}

const args = process.argv.slice(2);
if (args.includes("--help")) {
  console.log(USAGE);
  process.exit(0);
}
const unknown = args.find((name) => !names.includes(name));
if (unknown !== undefined) fail(`unknown check ${unknown}\n\n${USAGE}`);

const commit = cleanCommit();
const results = join(root, ".release-checks");
mkdirSync(results, { recursive: true });

function pathOf(name) {
  const { always, pages } = CHECKS[name];
  return join(results, `${always ? commit : treeKey(pages)}-${name}.json`);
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
const env = { ...process.env, PATH: `${nodeDirectory("release")}${delimiter}${process.env.PATH}` };

for (const name of args.length > 0 ? args : names.filter(isDue)) {
  const startMs = performance.now();
  const { status, error } = spawnSync("npm", ["run", ...CHECKS[name].args], {
    cwd: root,
    env: { ...env, ...CHECKS[name].variables },
    stdio: "inherit",
  });
  if (error !== undefined) fail(error.message);
  if (cleanCommit() !== commit) fail(`the commit changed during the check ${name}`);
  const seconds = Math.round((performance.now() - startMs) / 1000);
  const result = { state: status === 0 ? "passed" : "failed", seconds };
  writeFileSync(pathOf(name), JSON.stringify(result));
  print(name, result);
}

console.log(`\nRelease checks of ${commit}, with the key ${key}`);
for (const name of names) print(name, resultOf(name));
print("total", {
  state: "",
  seconds: names.reduce((sum, name) => sum + resultOf(name).seconds, 0),
});
process.exitCode = names.some(isPending) ? 1 : 0;
