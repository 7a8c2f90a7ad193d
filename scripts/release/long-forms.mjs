// Finds the modules that behave differently with `npm test -- --all` than in CI.

import { join } from "node:path";
import { packagesFolder } from "../workspaces.mjs";

/** These modules define the switches. Nearly every test loads them, so only a use counts. */
const DEFINITIONS = ["drills.ts", "shared-files.ts", "time-limits.ts"].map((name) =>
  join(packagesFolder, "core/base/src/testing", name),
);
/** The shared files are a switch too, because CI passes without them by skipping their tests. */
const SWITCH = /\b(IS_DRILL|drillLimitMs|KVORUM_DRILLS|sharedPath|skipWithoutShared)\b/;
const REEXPORT = /^export \{[^}]*\} from /gm;

/**
 * Returns the source files that use a switch, directly or through the modules that they load.
 * @param modules - the result of `readModules`.
 */
export function filesWithLongForm(modules) {
  const found = new Set();
  for (const [file, { text }] of modules) {
    if (!DEFINITIONS.includes(file) && SWITCH.test(text.replace(REEXPORT, ""))) found.add(file);
  }
  for (const dependency of found) {
    for (const [file, { dependencies }] of modules) {
      if (dependencies.includes(dependency)) found.add(file);
    }
  }
  return found;
}
