// Turns the arguments of `npm run mutate` into a StrykerJS configuration.

import { readFileSync } from "node:fs";
import { dirname, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { selectTests } from "./test-selection.mjs";
import { root, sourcesOf, workspaceOf } from "./workspaces.mjs";

export const USAGE = `usage: npm run mutate -- FILE[:LINES]... [--tests TARGET]...

Makes small changes to a copy of the files, one at a time, and prints those that no test detects.
Each mutant runs the test files that reach it. The files and the tests must be in one package.

  LINES           such as 54, 40-60 or 40-60,75. A mutant must be entirely within a range
  --tests TARGET  a test file or directory, as for npm test; may be repeated.
                  The default is the unit tests in each FILE's directory`;

/** Resolves FILE[:LINES] to its package, its path and Stryker's patterns. */
function parseTarget(target, cwd) {
  const [, name, lines] = /^(.*?)(?::([^:/]*))?$/s.exec(target);
  const file = resolve(cwd, name);
  const workspace = workspaceOf(file);
  if (workspace === undefined || !sourcesOf(workspace).includes(file)) {
    throw new Error(`"${name}" is not a source file of a package`);
  }
  const path = relative(workspace.folder, file);
  const count = readFileSync(file, "utf8").trimEnd().split("\n").length;
  const patterns = lines?.split(",").map((range) => {
    const [first, last = first] = range.split("-").map(Number);
    if (!/^\d+(-\d+)?$/.test(range) || first < 1 || last < first || last > count) {
      throw new Error(`"${range}" is not a range within the ${count} lines of ${name}`);
    }
    return `${path}:${first}-${last}`;
  });
  return { workspace, file, patterns: patterns ?? [path] };
}

/**
 * Returns the directory in which Stryker must run, and its configuration.
 * @throws Error if an argument is invalid or selects no test.
 */
export function planMutation(args, cwd = root) {
  const options = { tests: { type: "string", multiple: true } };
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  if (positionals.length === 0) throw new Error("a file is required");
  const targets = positionals.map((target) => parseTarget(target, cwd));
  const files = targets.map(({ file }) => file);
  const tests = selectTests(values.tests ?? ["--unit", ...files.map(dirname)], { cwd }).files;
  const [{ workspace }] = targets;
  // Stryker copies one package, so another package's tests would load the unchanged files.
  const outside = [...files, ...tests].find((file) => workspaceOf(file) !== workspace);
  if (outside !== undefined) {
    throw new Error(`${relative(root, outside)} is not in the package ${workspace.id}`);
  }
  const config = {
    mutate: targets.flatMap(({ patterns }) => patterns),
    // Most strings are messages.
    mutator: { excludedMutations: ["StringLiteral"] },
    testRunner: "tap",
    tap: {
      testFiles: tests.map((file) => relative(workspace.folder, file)),
      nodeArgs: ["--test-reporter=tap"],
    },
    tsconfigFile: "none",
    disableTypeChecks: false,
    ignorePatterns: [".stryker-tmp*"],
    concurrency: 1,
    timeoutMS: 20_000,
    reporters: ["clear-text", "progress"],
    allowConsoleColors: process.stdout.isTTY === true,
    clearTextReporter: {
      allowColor: process.stdout.isTTY === true,
      logTests: false,
      reportTests: false,
    },
  };
  return { folder: workspace.folder, config };
}
