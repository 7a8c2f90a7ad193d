// Finds the modules that each source file imports, or starts as a program or a worker.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  packagesFolder,
  SOURCE_CONDITION,
  sourcesOf,
  workspaceNamed,
  workspaces,
} from "../workspaces.mjs";

/** An import, or a path that is relative to the file. A URL needs no leading dot. */
const RELATIVE = /(?:"(?=\.)|new URL\(\s*")([^"\n]*)\.[jt]s"/g;
const PACKAGE = /"(@kvorum\/[\w-]+)([\w/-]*)"/g;
/** The path of a compiled module, such as `packages/testing/sim/dist/main.js`, in any string. */
const COMPILED = /([\w-]+\/[\w-]+)\/dist\/([\w/.-]+)\.js\b/g;

/** Returns the source files that `text` refers to. Some of them may not exist. */
export function dependenciesOf(file, text) {
  const all = (pattern, resolve) => [...text.matchAll(pattern)].flatMap(resolve);
  return [
    ...all(RELATIVE, ([, path]) => join(dirname(file), `${path}.ts`)),
    ...all(COMPILED, ([, id, path]) => join(packagesFolder, id, "src", `${path}.ts`)),
    ...all(PACKAGE, ([, name, subpath]) => {
      const workspace = workspaceNamed(name);
      const source = workspace?.manifest.exports?.[`.${subpath}`]?.[SOURCE_CONDITION];
      return source === undefined ? [] : join(workspace.folder, source);
    }),
  ];
}

/** Returns the text and the dependencies of every source file, by its path. */
export function readModules() {
  return new Map(
    workspaces.flatMap(sourcesOf).map((file) => {
      const text = readFileSync(file, "utf8");
      return [file, { text, dependencies: dependenciesOf(file, text) }];
    }),
  );
}

/** Returns `roots` and the files that they load, directly or indirectly. */
export function loadedBy(modules, roots) {
  const found = new Set(roots);
  for (const file of found) {
    for (const dependency of modules.get(file)?.dependencies ?? []) found.add(dependency);
  }
  return found;
}
