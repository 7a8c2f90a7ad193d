// npm run release:check: runs the checks that precede a release, on the release's Node.js.
// A check that has passed on the current commit is not repeated, so an interrupted run can resume.

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { nodeDirectory } from "../node-runtimes.mjs";
import { install, output } from "../setup.mjs";
import { root } from "../workspaces.mjs";

/** Runs the long form of test files. Their names have no suffix, so a file may change its tier. */
const tests = (...names) => ["test", "--", "--all", ...names];

/** The arguments of `npm run` for each check, and its additional environment variables. */
const CHECKS = {
  // Every test, including the drills and the rolling upgrade. With CI set, a skip is a failure.
  drills: { args: tests(), variables: { CI: "true" } },
  // The drills run these tests with fewer repetitions.
  soak: {
    args: tests(
      "testing/sim/src/run/many-seeds",
      "features/repair/src/drill",
      "testing/end-to-end/src/durability/durability",
    ),
    variables: { KVORUM_SEEDS: "500", KVORUM_CRASH_CYCLES: "200" },
  },
  overlap: { args: ["soak", "--", "--overlap-minutes=20"] },
  space: {
    args: tests("features/space/src/space-recovery"),
    variables: { KVORUM_SPACE_SOAK: "1" },
  },
  // The drills build a Git URL only with the newest npm.
  install: {
    args: tests(
      "testing/end-to-end/src/release/npm-package",
      "testing/end-to-end/src/release/npm-versions",
    ),
    variables: { KVORUM_SLOW_PEERS: "1" },
  },
  compat: { args: ["compat", "--", "--all"] },
  capacity: { args: ["compat", "--", "capacity"] },
  // A fixed baseline as well, so that small losses cannot add up over several releases.
  "capacity-0.4.0": { args: ["compat", "--", "capacity", "--baseline=0.4.0"] },
  faults: { args: ["faults"] },
  vm: { args: ["test:vm"] },
};
const names = Object.keys(CHECKS);

const USAGE = `Usage: npm run release:check -- [${names.join("|")}]...

Runs the named checks, or all checks that have not passed on this commit. Needs root, QEMU, the
programs that .ci/run installs, and an idle host. Exits with 0 only if every check has passed.`;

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

install();
const commit = cleanCommit();
const results = join(root, ".release-checks", commit);
mkdirSync(results, { recursive: true });
const resultOf = (name) =>
  existsSync(join(results, name)) ? readFileSync(join(results, name), "utf8") : "not run";
const isPending = (name) => resultOf(name) !== "passed";
const env = { ...process.env, PATH: `${nodeDirectory("release")}${delimiter}${process.env.PATH}` };

for (const name of args.length > 0 ? args : names.filter(isPending)) {
  const { status, error } = spawnSync("npm", ["run", ...CHECKS[name].args], {
    cwd: root,
    env: { ...env, ...CHECKS[name].variables },
    stdio: "inherit",
  });
  if (error !== undefined) fail(error.message);
  if (cleanCommit() !== commit) fail(`the commit changed during the check ${name}`);
  writeFileSync(join(results, name), status === 0 ? "passed" : "failed");
}

console.log(`\nRelease checks of ${commit}`);
for (const name of names) console.log(`  ${name.padEnd(15)} ${resultOf(name)}`);
process.exitCode = names.some(isPending) ? 1 : 0;
