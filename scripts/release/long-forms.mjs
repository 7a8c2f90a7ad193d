// Finds the modules that behave differently with `npm test -- --all` than in CI.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  packagesFolder,
  SOURCE_CONDITION,
  sourcesOf,
  workspaceNamed,
  workspaces,
} from "../workspaces.mjs";

/** These modules define the switches. Nearly every test loads them, so only a use counts. */
const DEFINITIONS = ["drills.ts", "shared-files.ts", "time-limits.ts"].map((name) =>
  join(packagesFolder, "core/base/src/testing", name),
);
/** The shared files are a switch too, because CI passes without them by skipping their tests. */
const SWITCH = /\b(IS_DRILL|drillLimitMs|KVORUM_DRILLS|sharedPath|skipWithoutShared)\b/;
const REEXPORT = /^export \{[^}]*\} from /gm;
/** Also matches a dynamic import, and the path of a worker or a child process. */
const SPECIFIER = /"(?:(\.[^"\n]*)\.[jt]s|(@kvorum\/[\w-]+)([\w/-]*))"/g;

function dependenciesOf(file, text) {
  return [...text.matchAll(SPECIFIER)].flatMap(([, path, name, subpath]) => {
    if (path !== undefined) return join(dirname(file), `${path}.ts`);
    const workspace = workspaceNamed(name);
    const source = workspace?.manifest.exports?.[`.${subpath}`]?.[SOURCE_CONDITION];
    return source === undefined ? [] : join(workspace.folder, source);
  });
}

/** Returns the source files that use a switch, directly or through the modules that they import. */
export function filesWithLongForm() {
  const found = new Set();
  const dependencies = new Map();
  for (const file of workspaces.flatMap(sourcesOf)) {
    const text = readFileSync(file, "utf8");
    if (!DEFINITIONS.includes(file) && SWITCH.test(text.replace(REEXPORT, ""))) found.add(file);
    dependencies.set(file, dependenciesOf(file, text));
  }
  for (const dependency of found) {
    for (const [file, imported] of dependencies) if (imported.includes(dependency)) found.add(file);
  }
  return found;
}
