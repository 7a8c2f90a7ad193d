// Writes dist: the commands, the libraries of the npm packages and the console.

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundleClient } from "./bundle-client.mjs";
import { bundleCommands, bundleNames } from "./bundle-commands.mjs";
import { bundleConsole } from "./bundle-console.mjs";
import { bundleLibraries, libraryNames } from "./bundle-libraries.mjs";
import { commit, target } from "./bundle-options.mjs";
import { filesBelow, isTestCode, root, workspaces } from "./workspaces.mjs";

/** Records the commit of the last complete build. */
const stamp = join(target, "commit");

const modifiedAtMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;

function isStale() {
  const names = [...bundleNames, ...libraryNames, "client"];
  const outputs = [stamp, ...names.map((name) => join(target, `${name}.cjs`))];
  const oldestMs = Math.min(...outputs.map(modifiedAtMs));
  if (oldestMs === 0 || readFileSync(stamp, "utf8") !== `${commit}\n`) return true;
  const inputs = [
    join(root, "package-lock.json"),
    join(root, "tsconfig.base.json"),
    ...filesBelow(join(root, "scripts")),
    ...workspaces
      .flatMap(({ folder }) => filesBelow(join(folder, "src")))
      .filter((path) => !isTestCode(path)),
  ];
  // Unlike the modification time, the change time also advances if an older file is moved here.
  return inputs.some((path) => statSync(path).ctimeMs > oldestMs);
}

/**
 * Removes the output of older builds, such as a bundle that has since been renamed, so that it is
 * not included in a release.
 */
function removeOutputsBefore(timeMs) {
  for (const name of readdirSync(target)) {
    const path = join(target, name);
    if (/\.(cjs|mjs|lines)$/.test(name) && modifiedAtMs(path) < timeMs) rmSync(path);
  }
}

/** Does nothing if no source has changed since the last call. */
export async function bundle() {
  if (!isStale()) return;
  mkdirSync(target, { recursive: true });
  writeFileSync(stamp, "incomplete\n");
  const startMs = modifiedAtMs(stamp);
  await Promise.all([bundleCommands(), bundleLibraries(), bundleClient(), bundleConsole()]);
  removeOutputsBefore(startMs);
  writeFileSync(stamp, `${commit}\n`);
}
