// Turns the arguments of `npm test` into test files. An argument that matches nothing is an error,
// so that a typo cannot pass as a successful run.

import { existsSync, readdirSync } from "node:fs";
import { join, relative, resolve, sep } from "node:path";
import { parseArgs } from "node:util";

export const USAGE = `usage: npm test [-- [PACKAGE | DIRECTORY | FILE]... [--unit] [--name PATTERN]]

  PACKAGE         all tests of a package, such as store
  DIRECTORY       all tests below a directory, such as packages/store/src/mvcc
  FILE            one test file, such as packages/store/src/mvcc/range.test.ts
  --unit          skip the integration tests
  --name PATTERN  run only the tests whose names match this regular expression

Without arguments, runs npm run check and then every test.`;

export class SelectionError extends Error {}

export const isIntegrationTest = (file) => /\.integration\.test\.[jt]s$/.test(file);

/**
 * Lists the test source files rather than the build output, so that a deleted test is not run from
 * a stale build.
 */
function testSources(root) {
  return readdirSync(join(root, "packages"))
    .map((name) => join(root, "packages", name, "src"))
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true }).map((file) => join(folder, file)))
    .filter((file) => file.endsWith(".test.ts"))
    .sort();
}

function builtFile(root, source) {
  const [packages, name, , ...rest] = relative(root, source).split(sep);
  return join(root, packages, name, "dist", ...rest).replace(/\.ts$/, ".js");
}

function parse(args) {
  const options = {
    unit: { type: "boolean" },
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

/**
 * Returns the built test files that `args` select.
 * @param cwd - the directory that relative paths are resolved against, in addition to `root`.
 * @throws SelectionError if an argument is unknown or selects no test.
 */
export function selectTests(root, args, cwd = root) {
  const { values, positionals } = parse(args);
  const sources = testSources(root);
  const matching = (target) => {
    const paths = [join(root, "packages", target), resolve(cwd, target), resolve(root, target)];
    const found = sources.filter((file) =>
      paths.some((path) => file === path || file.startsWith(path + sep)),
    );
    if (found.length === 0) {
      throw new SelectionError(`"${target}" is not a package, a test file or a directory of tests`);
    }
    return found;
  };
  const selected = positionals.length === 0 ? sources : [...new Set(positionals.flatMap(matching))];
  const files = selected.filter((file) => !(values.unit && isIntegrationTest(file)));
  if (files.length === 0) throw new SelectionError("--unit excludes every selected test");
  return {
    files: files.map((file) => builtFile(root, file)),
    namePattern: values.name,
    runsChecks: positionals.length === 0 && values.name === undefined,
    wantsHelp: values.help === true,
  };
}
