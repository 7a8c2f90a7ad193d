// Turns the arguments of `npm test` into test files. An argument that matches nothing is an error,
// so that a typo cannot pass as a successful run.

import { basename, resolve, sep } from "node:path";
import { parseArgs } from "node:util";
import { affectedWorkspaces, changedFiles } from "./test-changes.mjs";
import { packagesFolder, root, sourcesOf, workspaceOf, workspaces } from "./workspaces.mjs";

const USAGE = `usage: npm test [-- [PACKAGE | DIRECTORY | FILE]... [OPTION]...]

Without arguments, runs the unit tests and the smoke tests.

  PACKAGE         the tests of a package, such as store or features/kit, without its drills
  DIRECTORY       the same for a directory, such as packages/core/store/src/mvcc
  FILE            one test file of any tier, such as packages/core/base/src/scheduler.test.ts.
                  Its suffix is optional
  --unit          only the unit tests
  --integration   also the type check and the integration tests. With CI set, a skip is a failure
  --all           also the drills, and the long form of every other test
  --changed       only the packages that unpushed or uncommitted changes affect
  --skip-checks   skip npm run check, which otherwise runs first with the last three options
  --omit TARGET   without this package, directory or file; may be repeated
  --name PATTERN  only the tests whose names match this regular expression`;

class SelectionError extends Error {}

/** In order of cost. A file's suffix names its tier, and a run includes the cheaper tiers. */
const TIERS = ["unit", "smoke", "integration", "drill"];
const SUFFIX = /(\.alone)?(?:\.(smoke|integration|drill))?\.test\.ts$/;
const tierOf = (file) => SUFFIX.exec(file)[2] ?? "unit";
const isWithin = (tier, file) => TIERS.indexOf(tierOf(file)) <= TIERS.indexOf(tier);
const stemOf = (path) => path.replace(SUFFIX, "");

/** Separates the unit tests, the files that need two cores (`*.alone.*`) and the other files. */
export function lanesOf(files) {
  const lanes = { unit: [], alone: [], concurrent: [] };
  for (const file of files) {
    const isAlone = SUFFIX.exec(file)[1] !== undefined;
    lanes[isAlone ? "alone" : tierOf(file) === "unit" ? "unit" : "concurrent"].push(file);
  }
  return lanes;
}

function parse(args) {
  const options = {
    all: { type: "boolean" },
    changed: { type: "boolean" },
    integration: { type: "boolean" },
    unit: { type: "boolean" },
    "skip-checks": { type: "boolean" },
    omit: { type: "string", multiple: true, default: [] },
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

function matching(tests, target, { cwd, tier }) {
  const named = workspaces.filter(({ id }) => basename(id) === target).map(({ folder }) => folder);
  const paths = [...named, ...[packagesFolder, cwd, root].map((base) => resolve(base, target))];
  const exact = tests.filter((file) => paths.includes(file));
  if (exact.length > 0) return exact;
  const found = tests.filter((file) =>
    paths.some(
      (path) =>
        stemOf(file) === stemOf(path) || (file.startsWith(path + sep) && isWithin(tier, file)),
    ),
  );
  if (found.length > 0) return found;
  throw new SelectionError(
    `"${target}" is not a package, a test file or a directory of ${tier} tests`,
  );
}

/** Selects the tests of the changed packages, and the quick tests of those that depend on them. */
function affectedTests(tests, files, wantsMore) {
  const changed = new Set(files.map(workspaceOf));
  const affected = affectedWorkspaces(files);
  return tests
    .filter((file) => affected.has(workspaceOf(file)))
    .filter((file) => wantsMore || isWithin("smoke", file) || changed.has(workspaceOf(file)));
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
  const wantsMore = values.all || values.integration;
  const isWide = wantsMore || values.changed || isNarrowed;
  const tier = values.all ? "drill" : isWide ? "integration" : "smoke";
  const tests = workspaces.flatMap(sourcesOf).filter((file) => SUFFIX.test(file));
  let files =
    positionals.length > 0
      ? [...new Set(positionals.flatMap((target) => matching(tests, target, { cwd, tier })))]
      : tests.filter((file) => isWithin(tier, file));
  if (values.unit) files = files.filter((file) => tierOf(file) === "unit");
  if (files.length === 0) throw new SelectionError("--unit excludes every selected test");
  const omitted = values.omit.flatMap((target) => matching(tests, target, { cwd, tier }));
  files = files.filter((file) => !omitted.includes(file));
  if (files.length === 0) throw new SelectionError("--omit excludes every selected test");
  if (values.changed) files = affectedTests(files, listChanges(), wantsMore);
  return {
    files: files.sort(),
    tier,
    namePattern: values.name,
    isNarrowed,
    runsChecks: isWide && !isNarrowed && !values["skip-checks"],
    wantsHelp: values.help === true,
  };
}

/** Returns the selection of the command line, or exits if there is nothing to run. */
export function readArguments() {
  try {
    const selection = selectTests(process.argv.slice(2), { cwd: process.env.INIT_CWD });
    if (!selection.wantsHelp && selection.files.length > 0) return selection;
    console.log(selection.wantsHelp ? USAGE : "npm test: nothing has changed");
    process.exit(0);
  } catch (error) {
    if (!(error instanceof SelectionError)) throw error;
    console.error(`npm test: ${error.message}\n\n${USAGE}`);
    process.exit(2);
  }
}
