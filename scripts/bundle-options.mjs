// The esbuild options that the commands and the server libraries have in common.

import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { bundledPackages, directAddons } from "./bundle-addons.mjs";
import { lazyBuiltins } from "./bundle-builtins.mjs";

export const root = fileURLToPath(new URL("..", import.meta.url));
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
  const names = readdirSync(join(root, "packages")).flatMap((name) => {
    const path = join(root, "packages", name, "package.json");
    // A package that was renamed leaves its ignored build output in an existing checkout.
    if (!existsSync(path)) return [];
    const { dependencies, optionalDependencies } = JSON.parse(readFileSync(path, "utf8"));
    return Object.keys({ ...dependencies, ...optionalDependencies });
  });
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
    outExtension: { ".js": ".code.cjs" },
    bundle: true,
    platform: "node",
    format: "cjs",
    target: "node20",
    external: externalPackages(),
    define: { "import.meta.url": "bundleUrl", BUILD_COMMIT: JSON.stringify(commit) },
    // Code that is restored from V8's code cache can call require(), but not import().
    supported: { "dynamic-import": false },
    plugins: [...plugins, directAddons, lazyBuiltins],
    write: false,
    logLevel: "warning",
  };
}

/** Returns the text of a file in this directory that is copied into the build output. */
export function readScript(name) {
  return readFileSync(join(root, "scripts", name), "utf8");
}
