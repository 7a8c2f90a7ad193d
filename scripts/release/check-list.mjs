// The checks that precede a release. Each test file belongs to one of them, in its longest form.

import { readFileSync } from "node:fs";
import { selectTests } from "../test-selection.mjs";
import { seedOf } from "./tree-key.mjs";

// These names have no suffix, so a file may change its tier.
const END_TO_END = "testing/end-to-end/src";
const SOAK = [
  "testing/sim/src/run/many-seeds",
  "features/repair/src/drill",
  `${END_TO_END}/durability/durability`,
];
const SPACE = ["features/space/src/space-recovery"];
const INSTALL = [`${END_TO_END}/release/npm-package`, `${END_TO_END}/release/npm-versions`];
/** The short forms of the checks compat, faults and overlap. */
const SHORT_FORMS = [
  `${END_TO_END}/compatibility/gate`,
  `${END_TO_END}/fault-matrix/selection`,
  `${END_TO_END}/cluster/overlapping-faults`,
];

const omitting = (names) => ["--skip-checks", ...names.map((name) => `--omit=${name}`)];
const readsManual = (file) => /\.md["`]/.test(readFileSync(file, "utf8"));

/** Runs the long form of test files. With CI set, a skip is a failure. */
const tests = (names, variables = {}) => ({
  args: ["test", "--", "--all", ...names],
  variables: { CI: "true", ...variables },
});

/**
 * Returns the checks of the tree with this key, by name.
 * - `args`, `variables`: the arguments of `npm run`, and additional environment variables.
 * - `always`: the check reads documentation, so an earlier result does not apply.
 * - `pages`: the check runs the commands on these pages, and is repeated if one of those changes.
 */
export function releaseChecks(key) {
  const separate = [...SOAK, ...SPACE, ...INSTALL, ...SHORT_FORMS];
  const manual = selectTests(["--all", ...omitting(separate)]).files.filter(readsManual);
  return {
    lint: { args: ["check"], always: true },
    manual: { ...tests(manual), always: true },
    drills: tests(omitting([...separate, ...manual])),
    soak: tests(SOAK, { KVORUM_SEEDS: "500", KVORUM_CRASH_CYCLES: "200" }),
    overlap: { args: ["soak", "--", "--overlap-minutes=5", `--seed=${seedOf(key)}`] },
    space: tests(SPACE, { KVORUM_SPACE_SOAK: "1" }),
    install: {
      ...tests(INSTALL, { KVORUM_SLOW_PEERS: "1" }),
      pages: ["README.md", "docs/start/installation.md"],
    },
    compat: { args: ["compat", "--", "--all"] },
    capacity: { args: ["compat", "--", "capacity"] },
    // A fixed baseline as well, so that small losses cannot add up over several releases.
    "capacity-0.4.0": { args: ["compat", "--", "capacity", "--baseline=0.4.0"] },
    faults: { args: ["faults"] },
    vm: { args: ["test:vm"], pages: ["docs/start/installation.md", "docs/operate/backup.md"] },
  };
}
