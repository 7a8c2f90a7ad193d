// Finds the harness modules that a release check does not depend on. If in doubt, a check depends on
// a module, because a missing dependency would let an outdated result pass.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { filesBelow, isTestCode, packagesFolder, root, workspaceOf } from "../workspaces.mjs";
import { dependenciesOf, loadedBy } from "./module-graph.mjs";

const END_TO_END = "testing/end-to-end/src";

/** The checks that start each harness's `main.ts`. A program without checks is only run by hand. */
export const PROGRAMS = new Map(
  Object.entries({
    "features/console/src/testing/screenshots": [],
    "testing/bench/src": [],
    [`${END_TO_END}/aging`]: ["drills"],
    [`${END_TO_END}/cluster`]: ["overlap"],
    [`${END_TO_END}/compatibility`]: ["compat", "capacity", "capacity-0.4.0"],
    [`${END_TO_END}/differential`]: [],
    [`${END_TO_END}/durability`]: [],
    [`${END_TO_END}/fault-matrix`]: ["faults"],
    [`${END_TO_END}/fault-matrix/worker`]: ["faults"],
    [`${END_TO_END}/stored-releases`]: [],
    [`${END_TO_END}/v2`]: [],
    [`${END_TO_END}/virtual-machine`]: ["vm"],
    "testing/sim/src": [],
    "testing/testkit/src/history": [],
  }).map(([folder, checks]) => [join(packagesFolder, folder, "main.ts"), checks]),
);

/** Whether a source file supports tests, and is neither a test nor a part of the product. */
export function isHarness(file) {
  if (file.endsWith(".test.ts") || /\/(testdata|fixtures)\//.test(file.slice(root.length))) {
    return false;
  }
  const { id } = workspaceOf(file);
  return id !== "testing/test-server" && (id.startsWith("testing/") || isTestCode(file));
}

/** Returns the modules that the product or a script loads, other than the programs above. */
function sharedModules(modules) {
  const product = [...modules.keys()].filter(
    (file) => !isHarness(file) && !file.endsWith(".test.ts"),
  );
  const ofScripts = filesBelow(join(root, "scripts"))
    .flatMap((file) => dependenciesOf(file, readFileSync(file, "utf8")))
    .filter((file) => !PROGRAMS.has(file));
  return loadedBy(modules, [...product, ...ofScripts]);
}

/** Returns, by the name of each check, the harness modules that only other checks load. */
export function foreignHarnesses(modules, checks) {
  const programsOf = (name) =>
    [...PROGRAMS.keys()].filter((file) => PROGRAMS.get(file).includes(name));
  const loaded = Object.entries(checks).map(([name, { tests = [] }]) => [
    name,
    loadedBy(modules, [...tests, ...programsOf(name)]),
  ]);
  const shared = sharedModules(modules);
  const omissible = [...modules.keys()].filter(
    (file) => isHarness(file) && !shared.has(file) && loaded.some(([, files]) => files.has(file)),
  );
  return new Map(
    loaded.map(([name, files]) => [name, omissible.filter((file) => !files.has(file))]),
  );
}
