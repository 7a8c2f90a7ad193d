// The esbuild options that the commands and the server libraries have in common.

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { bundledPackages, directAddons } from "./bundle-addons.mjs";
import { lazyBuiltins } from "./bundle-builtins.mjs";
import { root, workspaces } from "./workspaces.mjs";

export const target = join(root, "dist");

/** The abbreviated commit, with "-dirty" if tracked files were modified. Null outside a Git checkout. */
export const commit = describeCommit();

function describeCommit() {
  if (!existsSync(join(root, ".git"))) return null;
  const args = ["describe", "--always", "--dirty", "--abbrev=7", "--exclude=*"];
  const { status, stdout } = spawnSync("git", args, { cwd: root, encoding: "utf8" });
  return status === 0 ? stdout.trim() : null;
}

/** Third-party packages stay in node_modules: some contain native code, and most are loaded lazily. */
function externalPackages() {
  const names = workspaces.flatMap(({ manifest }) =>
    Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies }),
  );
  return names.filter((name) => !name.startsWith("@kvorum/") && !bundledPackages.includes(name));
}

/**
 * Code that defines the variable used in place of `import.meta.url`. It must be placed at the start
 * of each bundle.
 */
export const BUNDLE_URL = 'const bundleUrl = require("node:url").pathToFileURL(__filename).href;';

export function commonOptions(plugins) {
  return {
    absWorkingDir: root,
    outdir: target,
    bundle: true,
    platform: "node",
    target: "node26",
    external: externalPackages(),
    define: { "import.meta.url": "bundleUrl", BUILD_COMMIT: JSON.stringify(commit) },
    plugins: [...plugins, directAddons, lazyBuiltins],
    write: false,
    logLevel: "warning",
  };
}

/** Returns the text of a file in this directory that is copied into the build output. */
export function readScript(name) {
  return readFileSync(join(root, "scripts", name), "utf8");
}
