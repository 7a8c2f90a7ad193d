// Compiles each changed source file to its package's dist directory, without checking types. Tests run
// this output, and so do the commands while their bundles are stale.

import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { transform } from "esbuild";
import { readSource } from "./plain-properties.mjs";
import {
  filesBelow,
  isTestCode,
  outputOf,
  packagesFolder,
  root,
  sourcesOf,
  workspaces,
} from "./workspaces.mjs";

/** Written whenever product code is compiled. bin/launch.cjs compares it with the bundles. */
export const COMPILED_STAMP = join(packagesFolder, ".compiled");

/** Matches a relative specifier of a TypeScript file in esbuild's output. */
const SPECIFIER = /((?:^(?:import|export|\}) (?:.* )?|\bimport\()"\.\.?\/[^"]*\.)tsx?"/gm;

const OPTIONS_FILE = join(root, "tsconfig.base.json");
const { compilerOptions } = JSON.parse(readFileSync(OPTIONS_FILE, "utf8"));

/** Unlike the modification time, the change time also advances if an older file is moved here. */
const changedAtMs = (path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0;

async function compileFile(source) {
  const output = outputOf(source);
  const { code, map } = await transform(readSource(source), {
    loader: source.endsWith(".tsx") ? "tsx" : "ts",
    target: compilerOptions.target,
    tsconfigRaw: { compilerOptions },
    sourcefile: relative(dirname(output), source),
    sourcemap: true,
    sourcesContent: false,
  });
  mkdirSync(dirname(output), { recursive: true });
  writeFileSync(`${output}.map`, map);
  const mapComment = `//# sourceMappingURL=${basename(output)}.map\n`;
  writeFileSync(output, code.replace(SPECIFIER, '$1js"') + mapComment);
}

/** Removes the output of deleted sources, which a forgotten import could otherwise still load. */
function removeOrphans(workspace, sources) {
  const stems = new Set(sources.map((source) => outputOf(source, "")));
  for (const file of filesBelow(join(workspace.folder, "dist"))) {
    if (!stems.has(file.replace(/\.(js|d\.ts)(\.map)?$/, ""))) rmSync(file);
  }
}

/** @throws Error that lists the syntax errors of a file. */
export async function compile() {
  // Changed options make every output stale, and with it the bundles.
  const scripts = ["compile.mjs", "plain-properties.mjs"].map(
    (name) => new URL(name, import.meta.url),
  );
  const optionsMs = Math.max(...[OPTIONS_FILE, ...scripts].map(changedAtMs));
  const changed = workspaces.flatMap((workspace) => {
    const sources = sourcesOf(workspace);
    removeOrphans(workspace, sources);
    return sources.filter(
      (source) => Math.max(optionsMs, changedAtMs(source)) >= changedAtMs(outputOf(source)),
    );
  });
  if (!changed.every(isTestCode)) writeFileSync(COMPILED_STAMP, "");
  await Promise.all(changed.map(compileFile));
}
