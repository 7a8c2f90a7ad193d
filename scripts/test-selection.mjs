// Turns the arguments of `npm test` into test files. An argument that matches nothing is an error,
// so that a typo cannot pass as a successful run.

import { basename, join, resolve, sep } from "node:path";
import { parseArgs } from "node:util";
import { affectedWorkspaces, changedFiles } from "./test-changes.mjs";
import { isIntegrationTest, QUICK, testFile } from "./test-plan.mjs";
import { packagesFolder, root, sourcesOf, workspaceOf, workspaces } from "./workspaces.mjs";

export const USAGE = `usage: npm test [-- [PACKAGE | DIRECTORY | FILE]... [OPTION]...]

Without arguments, checks the types, and runs all unit tests and one test of each feature.

  PACKAGE         all tests of a package, such as store or features/kit
  DIRECTORY       all tests below a directory, such as packages/core/store/src/mvcc
  FILE            one test file, such as packages/core/base/src/scheduler.test.ts
  --all           every test. If CI is set, a missing third-party program is a failure
  --changed       only the packages that unpushed or uncommitted changes affect
  --unit          skip the integration tests
  --skip-checks   skip npm run check, which otherwise runs first with --all or --changed
  --name PATTERN  only the tests whose names match this regular expression`;

export class SelectionError extends Error {}

function parse(args) {
  const options = {
    all: { type: "boolean" },
    changed: { type: "boolean" },
    unit: { type: "boolean" },
    "skip-checks": { type: "boolean" },
    name: { type: "string" },
    help: { type: "boolean", short: "h" },
  };
  try {
    const parsed = parseArgs({ args, options, allowPositionals: true });
    // Validate the pattern now, because Node.js reports an invalid pattern only after it has
    // started every test file.
    if (parsed.values.name !== undefined) RegExp(parsed.values.name);
    return parsed;
  } catch (error) {
    throw new SelectionError(error.message, { cause: error });
  }
}

function matching(tests, target, cwd) {
  const named = workspaces.filter(({ id }) => basename(id) === target).map(({ folder }) => folder);
  const paths = [
    ...named,
    join(packagesFolder, target),
    resolve(cwd, target),
    resolve(root, target),
  ];
  const found = tests.filter((file) =>
    paths.some((path) => file === path || file.startsWith(path + sep)),
  );
  if (found.length === 0) {
    throw new SelectionError(`"${target}" is not a package, a test file or a directory of tests`);
  }
  return found;
}

/** Returns the unit tests and the integration tests that are quick or that `isWanted` accepts. */
function quickTests(tests, isWanted = () => false) {
  const quick = QUICK.map(testFile);
  return tests.filter((file) => !isIntegrationTest(file) || quick.includes(file) || isWanted(file));
}

/** Selects every test of the changed packages, and the quick tests of those that depend on them. */
function affectedTests(tests, files, wantsAll) {
  const changed = new Set(files.map(workspaceOf));
  const affected = affectedWorkspaces(files);
  const candidates = tests.filter((file) => affected.has(workspaceOf(file)));
  return quickTests(candidates, (file) => wantsAll || changed.has(workspaceOf(file)));
}

/**
 * Returns the source files of the tests that `args` select.
 * @param options.cwd - relative paths are resolved against this directory and the repository root.
 * @param options.listChanges - returns the paths of the changed files.
 * @throws SelectionError if an argument is unknown or selects no test.
 */
export function selectTests(args, { cwd = root, listChanges = changedFiles } = {}) {
  const { values, positionals } = parse(args);
  const isNarrowed = positionals.length > 0 || values.name !== undefined;
  let files = workspaces
    .flatMap(sourcesOf)
    .filter((file) => file.endsWith(".test.ts"))
    .sort();
  if (positionals.length > 0) {
    files = [...new Set(positionals.flatMap((target) => matching(files, target, cwd)))];
  }
  if (values.unit) files = files.filter((file) => !isIntegrationTest(file));
  if (files.length === 0) throw new SelectionError("--unit excludes every selected test");
  if (values.changed) files = affectedTests(files, listChanges(), values.all);
  else if (!isNarrowed && !values.all) files = quickTests(files);
  return {
    files,
    namePattern: values.name,
    runsChecks: (values.all || values.changed) === true && !isNarrowed && !values["skip-checks"],
    wantsAll: values.all === true,
    wantsHelp: values.help === true,
  };
}
