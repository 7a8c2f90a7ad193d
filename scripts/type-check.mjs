// Runs the TypeScript compiler, which checks the types and writes each package's declaration files.
// All packages form one program, so the tests of a package may import packages that depend on it. The
// console and the benchmark that drives it are a second program, because only they may use the DOM.

import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import {
  isTestCode,
  outputOf,
  packagesFolder,
  root,
  sourcesOf,
  workspaces,
} from "./workspaces.mjs";

const COMPILER = join(root, "node_modules", "typescript", "bin", "tsc");
/** The `outDir` of tsconfig.json. */
const DECLARATIONS = join(root, "node_modules", ".cache", "kvorum-types");

function runCompiler(...args) {
  const { status } = spawnSync(process.execPath, [COMPILER, ...args], {
    cwd: root,
    stdio: "inherit",
  });
  if (status !== 0) process.exit(status ?? 1);
}

const modifiedAtMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;

/** The compiler has only one output directory, but a declaration file belongs next to its module. */
function distributeDeclarations() {
  for (const source of workspaces.flatMap(sourcesOf).filter((file) => !isTestCode(file))) {
    const from = join(DECLARATIONS, relative(packagesFolder, source)).replace(/\.tsx?$/, ".d.ts");
    const to = outputOf(source, ".d.ts");
    if (modifiedAtMs(from) <= modifiedAtMs(to)) continue;
    mkdirSync(dirname(to), { recursive: true });
    copyFileSync(from, to);
  }
}

/**
 * Exits if there is a type error.
 * @param options.checksTypes - false to write only the declarations.
 */
export function writeTypes({ checksTypes }) {
  runCompiler("--project", ".", ...(checksTypes ? [] : ["--noCheck"]));
  if (checksTypes) runCompiler("--project", "packages/features/console");
  distributeDeclarations();
}
