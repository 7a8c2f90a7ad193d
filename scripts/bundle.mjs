// The last step of `npm run build`. Writes one bundle per command, so that startup reads one module
// instead of hundreds. Also writes the libraries of the npm packages (bundle-libraries.mjs,
// bundle-client.mjs). For example, dist contains these files for the etcd command:
//
// - etcd.cjs: the entry point, which loads the bundle (bundle-start.cjs)
// - etcd.code.cjs: the bundle
// - etcd.code.lines: source locations for log lines and stack traces (bundle-source-map.cjs)
// - etcd.<build>.<V8>.cache: V8's code cache, written at the first startup if dist is writable
//
// Releases contain only the first three files, because a code cache is valid only on the host that
// wrote it.

import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { join, relative, resolve } from "node:path";
import { build } from "esbuild";
import { bundleClient } from "./bundle-client.mjs";
import { bundleConsole, consoleSource } from "./bundle-console.mjs";
import { bundleLibraries, libraryNames, writeLibraryDeclarations } from "./bundle-libraries.mjs";
import { BUNDLE_URL, commit, commonOptions, readScript, root, target } from "./bundle-options.mjs";
import { sourceTable } from "./bundle-source-table.mjs";

const BUILD_PLACEHOLDER = "0".repeat(16);
/**
 * The header of each bundle. It includes Node's module wrapper, because adding the wrapper at
 * startup would copy the whole bundle.
 */
const header = `(function (exports, require, module, __filename, __dirname) { // build ${BUILD_PLACEHOLDER}
// After editing this file, delete the .cache files in this directory.
${BUNDLE_URL}
${readScript("bundle-source-map.cjs")}`;
const launcher = createRequire(import.meta.url)("../bin/launch.cjs");
const commands = [...launcher.commands, ...launcher.tools, "cli"];
/** Whether the extension in the directory `name` loads its implementation with `import()`. */
function isLoadedLate(name) {
  const path = join(root, "packages", "extensions", "src", name, "extension.ts");
  return existsSync(path) && readFileSync(path, "utf8").includes('import("./start.ts")');
}

/**
 * Rarely used modules that are loaded with `import()`. Including them in the command's bundle would
 * slow every startup, and esbuild would turn shared constants into variables. Each module has a
 * separate copy of its imports, so `instanceof` does not work between the module and the command's
 * bundle.
 */
const lateParts = {
  "etcd-discovery": "etcd/dist/discovery/discover.js",
  "etcd-http-proxy": "etcd/dist/proxy/run-http-proxy.js",
  "etcd-proxy": "etcd/dist/proxy/run-proxy.js",
  ...Object.fromEntries(
    readdirSync(join(root, "packages", "extensions", "src"))
      .filter(isLoadedLate)
      .map((name) => [`extension-${name}`, `extensions/dist/${name}/start.js`]),
  ),
};
/** Bundles that the commands load: worker threads, offline tools and the lazily loaded modules. */
const parts = {
  "reader-thread": "member/dist/reads/reader-thread.js",
  "backup-process": "backup/dist/writer/main.js",
  "etcdutl-functions": "etcdutl/dist/index.js",
  ...lateParts,
};

/**
 * Redirects imports to the bundles in `parts`. The offline tools make up half of the code reachable
 * from etcdctl but are rarely used, so they are in a separate bundle that etcdctl and etcdutl
 * share.
 */
const separateParts = {
  name: "separate-parts",
  setup(build) {
    build.onResolve({ filter: /^\./ }, ({ path, resolveDir, kind }) => {
      if (kind !== "dynamic-import") return null;
      const wanted = relative(join(root, "packages"), join(resolveDir, path));
      const name = Object.keys(lateParts).find((one) => lateParts[one] === wanted);
      return name === undefined ? null : { path: `./${name}.cjs`, external: true };
    });
    const functions = { path: "./etcdutl-functions.cjs", external: true };
    build.onResolve({ filter: /^@kvorum\/etcdutl$/ }, () => functions);
    build.onResolve({ filter: /^\.\/run\.js$/ }, ({ importer }) =>
      importer === join(root, "packages", "etcdutl", "dist", "main.js") ? functions : null,
    );
  },
};

/** Records the commit of the last complete build. */
const stamp = join(target, "commit");

/** As in bin/launch.cjs, the bundles are stale if a package was compiled after them. */
function isStale() {
  const names = [...commands, ...Object.keys(parts), ...libraryNames, "client"];
  const outputs = [stamp, ...names.map((name) => join(target, `${name}.cjs`))];
  if (!outputs.every((path) => existsSync(path))) return true;
  if (readFileSync(stamp, "utf8") !== `${commit}\n`) return true;
  const oldestMs = Math.min(...outputs.map((path) => statSync(path).mtimeMs));
  const inputs = [
    ...readdirSync(join(root, "scripts")).map((name) => join("scripts", name)),
    ...readdirSync(join(root, "packages")).map((name) => `packages/${name}/dist/.tsbuildinfo`),
    // Check the console's sources directly, because tsc does not track its stylesheets.
    ...readdirSync(consoleSource, { recursive: true }).map(
      (name) => `packages/console/src/${name}`,
    ),
  ];
  return inputs.some(
    (path) => statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs > oldestMs,
  );
}

async function bundleCommands() {
  const { outputFiles } = await build({
    ...commonOptions([separateParts]),
    entryPoints: [
      ...commands.map((name) => ({
        in: join(root, "packages", name, "dist", "main.js"),
        out: name,
      })),
      ...Object.entries(parts).map(([out, path]) => ({ in: join(root, "packages", path), out })),
    ],
    // This also drops the comments, which keeps the bundle ASCII (see bundle-start.cjs).
    minifyWhitespace: true,
    // Limit the line length, because Node.js prints the whole source line of an uncaught exception.
    lineLimit: 160,
    sourcemap: "external",
    sourcesContent: false,
  });
  const entry = `${readScript("bundle-cache.cjs")}\n${readScript("bundle-start.cjs")}`;
  const outputs = new Map(outputFiles.map(({ path, text }) => [path, text]));
  for (const [path, code] of outputs) {
    if (!path.endsWith(".cjs")) continue;
    const text = header + code;
    const id = createHash("sha256").update(text).digest("hex").slice(0, BUILD_PLACEHOLDER.length);
    const table = sourceTable({
      code,
      map: outputs.get(`${path}.map`),
      offset: header.length,
      nameOf: (source) => resolve(target, source).slice(root.length),
    });
    writeFileSync(path, `${text.replace(BUILD_PLACEHOLDER, id)}})\n`);
    writeFileSync(path.replace(/cjs$/, "lines"), table);
    // Written last, because the staleness checks use its modification time.
    writeFileSync(path.replace(/\.code\.cjs$/, ".cjs"), entry);
  }
}

/**
 * Removes the output of older builds, such as a bundle that has since been renamed, so that it is
 * not included in a release.
 */
function removeOutputsBefore(timeMs) {
  for (const name of readdirSync(target)) {
    const stats = statSync(join(target, name), { throwIfNoEntry: false });
    if (stats?.isFile() && stats.mtimeMs < timeMs && /\.(cjs|mjs|lines|places)$/.test(name)) {
      rmSync(join(target, name));
    }
  }
}

if (isStale()) {
  mkdirSync(target, { recursive: true });
  writeFileSync(stamp, "incomplete\n");
  const startMs = statSync(stamp).mtimeMs;
  writeLibraryDeclarations();
  await Promise.all([bundleCommands(), bundleLibraries(), bundleClient(), bundleConsole()]);
  removeOutputsBefore(startMs);
  writeFileSync(stamp, `${commit}\n`);
}
