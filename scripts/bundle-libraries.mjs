// Writes `kvorum/server` and `kvorum/testing` (dist/server.cjs and dist/testing.cjs) and the type
// declarations of all libraries. Both bundles are CommonJS, so `import` and `require` return the
// same classes.
//
// Before Node.js imports a CommonJS file, it scans the source for exported names, which takes
// longer than running the file. The entry files therefore contain only the names and a loader that
// uses V8's code cache (library-start.cjs). The code is in server.code.cjs and testing.code.cjs.

import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { build } from "esbuild";
import { lazyDiskAddons } from "./bundle-addons.mjs";
import { CLIENT_MODULE } from "./bundle-client.mjs";
import { BUNDLE_URL, commonOptions, readScript, target } from "./bundle-options.mjs";
import { writeDeclarations } from "./declarations.mjs";
import { packagesFolder } from "./workspaces.mjs";

/** The name of each bundle and its module below packages/. */
const libraries = {
  server: "commands/etcd/src/embed.ts",
  testing: "testing/test-server/src/index.ts",
};

export const libraryNames = Object.keys(libraries);

/**
 * Makes the test server return clients of the published library. The features inside a member keep
 * using the bundled library, because they also use its internal modules.
 */
const sharedClient = {
  name: "shared-client",
  setup({ onResolve }) {
    onResolve({ filter: /^@kvorum\/library$/ }, ({ importer }) =>
      importer.startsWith(join(packagesFolder, "testing", "test-server"))
        ? { path: "./client.cjs", external: true }
        : null,
    );
  },
};

/** Splits esbuild's output into the code and the entry file. */
function writeLibrary({ path, text }) {
  const exportsStart = text.lastIndexOf("\n// Annotate the CommonJS export names");
  if (exportsStart < 0) throw new Error(`${path}: esbuild did not list the exported names`);
  const code = text.slice(0, exportsStart + 1);
  const id = createHash("sha256").update(code).digest("hex").slice(0, 16);
  writeFileSync(path, `// build ${id}\n${code}`);
  const entry = [
    readScript("bundle-cache.cjs"),
    readScript("library-start.cjs"),
    `const code = loadCompiled() ?? require("./${basename(path)}");`,
    "module.exports = code;",
  ];
  writeFileSync(path.replace(/\.code\.cjs$/, ".cjs"), entry.join("\n") + text.slice(exportsStart));
}

export const bundleLibraries = () => Promise.all(libraryNames.map(bundleLibrary));

async function bundleLibrary(name) {
  const { outputFiles } = await build({
    ...commonOptions(name === "testing" ? [sharedClient, lazyDiskAddons] : []),
    entryPoints: [{ in: join(packagesFolder, libraries[name]), out: name }],
    format: "cjs",
    outExtension: { ".js": ".code.cjs" },
    // Code that is restored from V8's code cache can call require(), but not import().
    supported: { "dynamic-import": false },
    banner: { js: BUNDLE_URL },
  });
  for (const file of outputFiles) writeLibrary(file);
}

export function writeLibraryDeclarations() {
  writeDeclarations([CLIENT_MODULE, ...Object.values(libraries)], join(target, "types"));
}
