// Writes the client library as dist/client.mjs and dist/client.cjs. The packages `kvorum` and
// `kvorum-client` both publish these two files. They are self-contained and import only Node's built-in
// modules, so that applications can bundle them and run them on other runtimes.
//
// The ES module is a complete bundle, not a wrapper around the CommonJS file. With a wrapper, esbuild's
// ES module output fails at the first require() of a built-in module, and Rollup needs a plugin.

import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { commit, target } from "./bundle-options.mjs";
import { licenseOf } from "./licenses.mjs";
import { packagesFolder, root } from "./workspaces.mjs";

/** The library's entry point below packages/. */
export const CLIENT_MODULE = "client/library/src/index.ts";

const options = {
  absWorkingDir: root,
  bundle: true,
  platform: "node",
  target: "es2025",
  define: { BUILD_COMMIT: JSON.stringify(commit) },
  // Minify, because kvorum-client contains both formats. Keep names so that stack traces stay readable.
  minify: true,
  keepNames: true,
  lineLimit: 400,
  write: false,
  logLevel: "warning",
};

/**
 * One process can load up to four copies of the library: two formats of two packages. All copies of
 * the same build export the classes of the copy that was loaded first. As a result, `instanceof`
 * works across copies, and a client created by the test server can be passed to the recipes of
 * either package.
 */
function entryModule({ path, names, id }) {
  return `
    import * as library from ${JSON.stringify(path)};
    const shared = (globalThis[Symbol.for("kvorum.client.${id}")] ??= library);
    export const { ${names.join(", ")} } = shared;`;
}

/**
 * Removes the statements with which `keepNames` names the generated protobuf functions. They are 5 %
 * of the bundle, and esbuild cannot keep the names of some files only.
 */
function withoutCodecNames(code) {
  const folder = join(packagesFolder, "core/proto/src/gen");
  const generated = readdirSync(folder).map((file) => readFileSync(join(folder, file), "utf8"));
  const names = new Set(generated.join("").match(/(?<=\bfunction )\w+/g));
  // `lineLimit` can split a name with a backslash and a newline.
  return code.replace(/(?<=\}\n?)[\w$]+\(\s*[\w$]+,\s*"([\w\\\n]+)"\);/g, (statement, name) =>
    names.has(name.replace("\\\n", "")) ? "" : statement,
  );
}

export async function bundleClient() {
  const path = join(packagesFolder, CLIENT_MODULE);
  const plain = await build({ ...options, entryPoints: [path], format: "esm", metafile: true });
  const [{ exports: names }] = Object.values(plain.metafile.outputs);
  const id = createHash("sha256").update(plain.outputFiles[0].contents).digest("hex").slice(0, 16);
  const entry = entryModule({ path, names, id });
  const formats = [
    { format: "cjs", file: "client.cjs", contents: entry },
    // Node.js provides a default export when it imports CommonJS, and applications rely on it.
    { format: "esm", file: "client.mjs", contents: `${entry}\nexport default shared;` },
  ];
  for (const { format, file, contents } of formats) {
    const stdin = { contents, resolveDir: root };
    const footer = { js: `/*! ${licenseOf("@exodus/bytes")}*/` };
    const { outputFiles } = await build({ ...options, stdin, format, footer });
    writeFileSync(join(target, file), withoutCodecNames(outputFiles[0].text));
  }
}
