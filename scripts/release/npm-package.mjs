// The npm packages as they are published: `kvorum` and the client-only `kvorum-client`.

import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { CLIENT_MODULE } from "../bundle-client.mjs";
import { writeDeclarations } from "../declarations.mjs";
import { output } from "../setup.mjs";
import { root } from "../workspaces.mjs";
import { removeInstallScripts } from "./install-scripts.mjs";

const readManifest = () => JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

/** Parses the output of `npm pack --json`: an array, or since npm 12 an object keyed by name. */
const packReport = (json) => Object.values(JSON.parse(json))[0];

/** Packs the directory `stage` into `folder` and returns the path. The output is reproducible. */
function pack({ stage, manifest, folder, repository }) {
  // npm accepts provenance only if this field names the repository that built the package.
  if (repository !== undefined) manifest.repository = { type: "git", url: `git+${repository}.git` };
  writeFileSync(join(stage, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  const packed = output("npm", ["pack", "--json", "--pack-destination", folder], { cwd: stage });
  rmSync(stage, { recursive: true });
  return join(folder, packReport(packed).filename);
}

/**
 * Packs `kvorum`, which contains the man pages and the `files` of the root manifest. Anything that
 * only a checkout needs is omitted.
 */
export function packNpm({ folder, work, repository }) {
  const stage = mkdtempSync(join(work, "npm-"));
  const listed = output("npm", ["pack", "--dry-run", "--json", "--ignore-scripts"]);
  for (const { path } of packReport(listed).files) {
    cpSync(join(root, path), join(stage, path), { recursive: true });
  }
  const manifest = readManifest();
  for (const key of ["workspaces", "scripts", "devDependencies", "allowScripts"])
    delete manifest[key];
  manifest.files.push("man");
  manifest.man = writeManPages(join(stage, "man"));
  removeInstallScripts(manifest, stage);
  return pack({ stage, manifest, folder, repository });
}

/** `kvorum-client`: the main entry point of `kvorum`, with no dependencies, scripts or commands. */
export function packClient({ folder, work, repository }) {
  const stage = mkdtempSync(join(work, "client-"));
  for (const path of ["LICENSE", "dist/client.cjs", "dist/client.mjs"]) {
    cpSync(join(root, path), join(stage, path));
  }
  cpSync(join(root, "deploy/client/README.md"), join(stage, "README.md"));
  // Tabs make the declarations 10 kB smaller.
  writeDeclarations([CLIENT_MODULE], join(stage, "dist/types"), { indent: "\t" });
  const { version, keywords, license, type, engines, main, types, exports } = readManifest();
  const manifest = {
    name: "kvorum-client",
    version,
    description: "An etcd v3 client with locks, elections and queues, and no dependencies",
    keywords,
    license,
    type,
    engines,
    main,
    types,
    exports: { ".": exports["."], "./package.json": "./package.json" },
    files: ["dist"],
  };
  return pack({ stage, manifest, folder, repository });
}

/** Returns the paths of the pages within the package. */
function writeManPages(folder) {
  mkdirSync(folder);
  output(process.execPath, [join(root, "scripts/release/man-pages.mjs"), folder]);
  return readdirSync(folder).map((name) => `man/${name}`);
}
