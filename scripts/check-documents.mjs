// House rules of the documents: links lead somewhere, files that are named exist, tables are whole.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { root } from "./setup.mjs";

function documents() {
  const manuals = readdirSync(join(root, "docs"), { recursive: true })
    .filter((name) => name.endsWith(".md"))
    .map((name) => join("docs", name));
  const readmes = readdirSync(join(root, "packages"))
    .map((name) => join("packages", name, "README.md"))
    .filter((path) => existsSync(join(root, path)));
  return [
    "README.md",
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "SECURITY.md",
    ...manuals,
    ...readmes,
  ].map((path) => join(root, path));
}

/** All files and folders of the sources, by their paths from the root. */
function sources(folder = root) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (["node_modules", "dist", ".git"].includes(entry.name)) return [];
    const path = join(folder, entry.name);
    return [relative(root, path), ...(entry.isDirectory() ? sources(path) : [])];
  });
}

/** Tells whether the npm package, and with it every release, has a path of the sources. */
function releasedFiles() {
  const { files } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const patterns = ["README.md", "LICENSE", ...files.filter((name) => !name.startsWith("!"))].map(
    (name) => new RegExp(`^${name.replaceAll(".", "\\.").replaceAll("*", "[^/]*")}(/|$)`),
  );
  return (path) => patterns.some((pattern) => pattern.test(relative(root, path)));
}

/**
 * What a document may call the files. A name may leave out what its reader knows: `packages`, and for
 * files of the package whose README it is, the package and the folder; elsewhere these of any file.
 */
function namesFor(document, paths) {
  const home = relative(root, dirname(document));
  const isReadme = home.startsWith("packages/");
  const names = new Set();
  for (const path of paths) {
    names.add(path).add(path.replace(/^packages\//, ""));
    if (isReadme && !path.startsWith(`${home}/`)) continue;
    const parts = path.split("/");
    for (let from = 0; from < parts.length; from++) names.add(parts.slice(from).join("/"));
  }
  return names;
}

/** @param report - takes a file and what is wrong with it */
export function checkDocuments(report) {
  const paths = sources();
  const isReleased = releasedFiles();
  for (const file of documents()) {
    const known = namesFor(file, paths);
    const text = readFileSync(file, "utf8");
    if (/\n\n\|.*\n(?!\|[ :-]*-)/.test(text)) report(file, "a blank line cuts a table");
    for (const [, target] of text.matchAll(/\]\(([^)#\s]+)(?:#[^)]*)?\)/g)) {
      if (/^[a-z]+:/.test(target)) continue;
      const path = join(dirname(file), target);
      if (!existsSync(path)) report(file, `dead link ${target}`);
      else if (isReleased(file) && !isReleased(path))
        report(file, `links to ${target}, which releases leave out`);
    }
    const prose = text.replace(/^```.*?^```/gms, "");
    for (const [, name] of prose.matchAll(
      /`((?:packages|src|scripts|docs)\/[\w./-]+|[\w./-]+\.[cm]?[jt]s)`/g,
    )) {
      const isBuilt = name.includes("dist/") || name.endsWith(".cjs") || name.endsWith(".js");
      if (!isBuilt && !known.has(name.replace(/\/$/, "")))
        report(file, `names ${name}, which is not there`);
    }
  }
}
