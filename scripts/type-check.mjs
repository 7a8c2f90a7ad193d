// Runs the TypeScript compiler, which checks the types and emits the input of declarations.mjs.
// All packages form one program, so the tests of a package may import packages that depend on it. The
// console and the benchmark that drives it are a second program, because only they may use the DOM.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { root } from "./workspaces.mjs";

const COMPILER = join(root, "node_modules", "typescript", "bin", "tsc");

function runCompiler(...args) {
  const { status } = spawnSync(process.execPath, [COMPILER, ...args], {
    cwd: root,
    stdio: "inherit",
  });
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * Exits if there is a type error.
 * @param options.checksTypes - false to write only the declarations.
 */
export function writeTypes({ checksTypes }) {
  runCompiler("--project", ".", ...(checksTypes ? [] : ["--noCheck"]));
  if (checksTypes) runCompiler("--project", "packages/features/console");
}
