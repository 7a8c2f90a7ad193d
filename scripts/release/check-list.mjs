// The checks that precede a release. Each test file belongs to one of them, in its longest form.

import { readFileSync } from "node:fs";
import { relative } from "node:path";
import { selectTests } from "../test-selection.mjs";
import { packagesFolder } from "../workspaces.mjs";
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

/** The directory of the results, logs and inputs of the checks. */
export const RESULTS = ".release-checks";
export const VM_RELEASE = `${RESULTS}/release`;

/** Runs the long form of test files. With CI set, a skip is a failure. */
const testFiles = (files, variables = {}) => ({
  args: ["test", "--", "--all", ...files.map((file) => relative(packagesFolder, file))],
  variables: { CI: "true", ...variables },
});
const tests = (names, variables) => testFiles(selectTests(["--all", ...names]).files, variables);

/**
 * Returns the checks of the tree with this key, by name.
 * - `args`, `variables`: the arguments of `npm run`, and additional environment variables.
 * - `always`: the check reads documentation, so an earlier result does not apply.
 * - `pages`: the check runs the commands on these pages, and is repeated if one of those changes.
 * - `lane`: see check-order.mjs. An `untimed` check asserts no duration.
 * - `prepare`: the arguments of a build, which would rewrite dist while other checks read it.
 */
export function releaseChecks(key) {
  const separate = [...SOAK, ...SPACE, ...INSTALL, ...SHORT_FORMS];
  const { files } = selectTests(["--all", ...omitting(separate)]);
  const manual = files.filter(readsManual);
  const drills = files.filter((file) => file.endsWith(".drill.test.ts") && !manual.includes(file));
  return {
    lint: { args: ["check"], always: true },
    // This check fails most often, so it runs early.
    explore: {
      // The file's name has no key, so a failure also outlives a change of the code.
      args: ["explore", "--", "--minutes=20", `--failures=${RESULTS}/failing-seeds.json`],
      variables: { CI: "true" },
    },
    manual: { ...testFiles(manual), always: true },
    // A list of these files would approach the length limit of the command that npm runs.
    tests: {
      args: ["test", "--", "--all", ...omitting([...separate, ...manual, ...drills])],
      variables: { CI: "true" },
    },
    drills: testFiles(drills),
    soak: { ...tests(SOAK, { KVORUM_CRASH_CYCLES: "200" }), lane: "untimed" },
    overlap: { args: ["soak", "--", "--overlap-minutes=5", `--seed=${seedOf(key)}`] },
    space: tests(SPACE, { KVORUM_SPACE_SOAK: "1" }),
    install: {
      ...tests(INSTALL, { KVORUM_SLOW_PEERS: "1" }),
      pages: ["README.md", "docs/start/installation.md"],
      lane: "untimed",
    },
    compat: { args: ["compat", "--", "--all"] },
    capacity: { args: ["compat", "--", "capacity"] },
    faults: { args: ["faults"] },
    vm: {
      prepare: [
        "release",
        "--",
        "archive",
        "image",
        "deployment",
        "--arch=x64",
        `--out=${VM_RELEASE}`,
      ],
      args: ["test:vm", "--", VM_RELEASE],
      lane: "background",
      pages: ["docs/start/installation.md", "docs/operate/backup.md"],
    },
  };
}
