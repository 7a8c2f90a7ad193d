// One bundle for each command, so that a start reads one module instead of hundreds, and one for each
// library of the npm package (scripts/bundle-libraries.mjs). `npm run build` ends with it. In dist
// there are then, for the etcd command and its like:
//
// - etcd.cjs: what node runs; it starts the bundle (scripts/bundle-start.cjs)
// - etcd.code.cjs: the bundle, made from the compiled packages (and scripts/bundle-shrink.mjs)
// - etcd.code.places: where the code of the bundle stood in the sources: log lines and stack
//   traces then name those (scripts/bundle-places.cjs)
// - etcd.<build>.<V8>.cache: compiled functions, made by the first start of a user who may write here
//
// Whoever ships the commands ships the first three, and beside them as packages those that a bundle
// leaves out or whose binaries it needs: outsidePackages(). The caches belong to one
// machine: let the installation end with `etcd --version` and its like instead, which makes them.

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { bundledPackages, quickAddons } from "./bundle-addons.mjs";
import { lateBuiltins } from "./bundle-builtins.mjs";
import { bundleLibraries, libraryNames } from "./bundle-libraries.mjs";
import { shrink } from "./bundle-shrink.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const target = join(root, "dist");
const unknownBuild = "0".repeat(16);
/** What Node would put around a module; what starts the bundle must not copy megabytes for it. */
const head = `(function (exports, require, module, __filename, __dirname) { // build ${unknownBuild}
// After a change by hand remove the .cache files beside this one.
const bundleUrl = require("node:url").pathToFileURL(__filename).href;
${readFileSync(join(root, "scripts", "bundle-places.cjs"), "utf8")}`;
const launcher = createRequire(import.meta.url)("../bin/launch.cjs");
const commands = [...launcher.commands, ...launcher.tools];
/**
 * Modules that few starts load, by `import()`. Each has its own copy of what it imports, so neither side
 * may ask `instanceof` of the other's objects. Left in the command's bundle, they would make every start
 * read their code, and esbuild would turn all constants that they share with it into variables.
 */
const lateParts = {
  "etcd-discovery": "etcd/dist/discovery/discover.js",
  "etcd-http-proxy": "etcd/dist/http-proxy/run-proxy.js",
  "etcd-proxy": "etcd/dist/proxy/run-proxy.js",
  ...Object.fromEntries(
    readdirSync(join(root, "packages", "extensions", "src"))
      .filter((name) => existsSync(join(root, "packages", "extensions", "src", name, "start.ts")))
      .map((name) => [`extension-${name}`, `extensions/dist/${name}/start.js`]),
  ),
};
/** Bundles for others: what runs on threads of its own, and what only some commands of etcdctl need. */
const parts = {
  "reader-thread": "member/dist/reads/reader-thread.js",
  "etcdutl-functions": "etcdutl/dist/index.js",
  ...lateParts,
};

/**
 * Work on data directories is half of the code that etcdctl could need, and rarely done by it. Both
 * commands load the same bundle for it.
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

/** The same rule as in bin/launch.cjs: a package that was built later makes bundles stale. */
function isStale() {
  const names = [...commands, ...Object.keys(parts), ...libraryNames];
  const bundles = names.map((name) => join(target, `${name}.cjs`));
  if (!bundles.every((path) => existsSync(path))) return true;
  const oldestMs = Math.min(...bundles.map((path) => statSync(path).mtimeMs));
  const makers = readdirSync(join(root, "scripts")).filter((name) => name.startsWith("bundle"));
  if (makers.some((name) => statSync(join(root, "scripts", name)).mtimeMs > oldestMs)) return true;
  return readdirSync(join(root, "packages")).some((name) => {
    const built = join(root, "packages", name, "dist", ".tsbuildinfo");
    return existsSync(built) && statSync(built).mtimeMs > oldestMs;
  });
}

/** Packages of the registry. They stay where they are: some have native code, most load late. */
function outsidePackages() {
  const names = new Set();
  for (const name of readdirSync(join(root, "packages"))) {
    const path = join(root, "packages", name, "package.json");
    const { dependencies = {} } = JSON.parse(readFileSync(path, "utf8"));
    for (const one of Object.keys(dependencies)) if (!one.startsWith("@kvorum/")) names.add(one);
  }
  return [...names];
}

if (isStale()) {
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: [
      ...commands.map((name) => ({
        in: join(root, "packages", name, "dist", "main.js"),
        out: name,
      })),
      ...Object.entries(parts).map(([out, path]) => ({ in: join(root, "packages", path), out })),
    ],
    outdir: target,
    outExtension: { ".js": ".code.cjs" },
    bundle: true,
    platform: "node",
    format: "cjs",
    target: "node20",
    external: outsidePackages().filter((name) => !bundledPackages.includes(name)),
    define: { "import.meta.url": "bundleUrl" },
    // Code that comes from a cache can require, but not import.
    supported: { "dynamic-import": false },
    plugins: [separateParts, quickAddons, lateBuiltins],
    sourcemap: "external",
    sourcesContent: false,
    write: false,
    logLevel: "warning",
  });
  mkdirSync(target, { recursive: true });
  await bundleLibraries(target, outsidePackages());
  const starter = ["bundle-cache.cjs", "bundle-start.cjs"]
    .map((name) => readFileSync(join(root, "scripts", name), "utf8"))
    .join("\n");
  const outputs = new Map(outputFiles.map(({ path, text }) => [path, text]));
  const write = async (path) => {
    const { text, places } = await shrink({
      code: outputs.get(path),
      map: outputs.get(`${path}.map`),
      head,
      nameOf: (source) => resolve(target, source).slice(root.length),
    });
    const build = createHash("sha256").update(text).digest("hex").slice(0, unknownBuild.length);
    writeFileSync(path, `${text.replace(unknownBuild, build)}})\n`);
    writeFileSync(path.replace(/cjs$/, "places"), places);
    // Last of all, since it stands for the whole in the comparison of times.
    writeFileSync(path.replace(/\.code\.cjs$/, ".cjs"), starter);
  };
  await Promise.all([...outputs.keys()].filter((path) => path.endsWith(".cjs")).map(write));
}
