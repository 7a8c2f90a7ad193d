// Builds the web console into dist/console. The assets are stored gzipped, because the console
// extension serves them that way. Every file name except index.html contains a hash of the file's
// contents.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { target } from "./bundle-options.mjs";
import { licenseOf } from "./licenses.mjs";
import { packagesFolder, root } from "./workspaces.mjs";

const consoleSource = join(packagesFolder, "features", "console", "src");
const folder = join(target, "console");

export async function bundleConsole() {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: [join(consoleSource, "main.tsx")],
    outdir: folder,
    entryNames: "[name]-[hash]",
    chunkNames: "[hash]",
    bundle: true,
    splitting: true,
    format: "esm",
    // The oldest browser versions that support popovers and the CSS function light-dark().
    target: ["chrome123", "firefox125", "safari17.5"],
    loader: { ".svg": "file" },
    minify: true,
    legalComments: "none",
    metafile: true,
    write: false,
    logLevel: "warning",
  });
  // The entry point's stylesheet includes the stylesheets of the lazily loaded pages.
  const files = new Map(
    outputFiles
      .map(({ path, contents }) => [basename(path), contents])
      .filter(([name]) => !name.endsWith(".css") || name.startsWith("main-")),
  );
  const urlOf = (pattern) => `assets/${[...files.keys()].find((name) => pattern.test(name))}`;
  const page = readFileSync(join(consoleSource, "index.html"), "utf8")
    .replace("%ICON%", urlOf(/^logo-/))
    .replace("%STYLES%", urlOf(/^main-.*css$/))
    .replace("%SCRIPT%", urlOf(/^main-.*js$/));
  files.set("index.html", page);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  for (const [name, contents] of files) {
    writeFileSync(join(folder, `${name}.gz`), gzipSync(contents, { level: 9 }));
  }
  writeFileSync(join(folder, "LICENSES.txt"), librariesIn(metafile).map(licenseOf).join("\n\n"));
}

function librariesIn({ inputs }) {
  const nameOf = (path) => /^node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? [];
  return [...new Set(Object.keys(inputs).flatMap(nameOf))].sort();
}
