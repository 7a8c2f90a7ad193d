// The packages of this repository, as listed in the `workspaces` of the root manifest.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";

export const root = join(fileURLToPath(import.meta.url), "..", "..");
export const packagesFolder = join(root, "packages");

export const readManifest = (folder) =>
  JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

function expand(folder, [segment, ...rest]) {
  if (segment === undefined) return existsSync(join(folder, "package.json")) ? [folder] : [];
  if (segment !== "*") return expand(join(folder, segment), rest);
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => expand(join(folder, name), rest));
}

/** `id` is the path below packages/, such as `core/raft`. */
export const workspaces = readManifest(root)
  .workspaces.flatMap((pattern) => expand(root, pattern.split("/")))
  .map((folder) => ({
    id: relative(packagesFolder, folder).replaceAll(sep, "/"),
    folder,
    manifest: readManifest(folder),
  }));

/** Returns the innermost package that contains `path`, if any. */
export const workspaceOf = (path) =>
  workspaces.findLast(({ folder }) => path.startsWith(folder + sep));

export const workspaceNamed = (name) => workspaces.find(({ manifest }) => manifest.name === name);

/** Lists all files below a directory, which may be missing. */
export function filesBelow(directory) {
  if (!existsSync(directory)) return [];
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    return entry.isDirectory() ? filesBelow(path) : [path];
  });
}

/** Lists a package's TypeScript modules. */
export const sourcesOf = ({ folder }) =>
  filesBelow(join(folder, "src")).filter((file) => /(?<!\.d)\.tsx?$/.test(file));

/** Whether a source file is a test or supports tests. */
export function isTestCode(file) {
  const inPackage = relative(workspaceOf(file).folder, file);
  return file.endsWith(".test.ts") || inPackage.split(sep).includes("testing");
}
