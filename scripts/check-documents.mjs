// Checks the Markdown documents: links and anchors resolve, the files and flags that the documents
// mention exist, tables are not split, and the manual's shell examples are run by a test.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { headingAnchor } from "./docs/markdown.mjs";
import { root, workspaces } from "./workspaces.mjs";

const MANUAL_PAGE = /^(README|docs\/(?!spec\/|decisions\/|reference\/commands\/).+)\.md$/;

function documents() {
  const manuals = readdirSync(join(root, "docs"), { recursive: true })
    .filter((name) => name.endsWith(".md"))
    .map((name) => join("docs", name));
  const readmes = workspaces
    .map(({ id }) => join("packages", id, "README.md"))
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

/** Lists all source files and directories, relative to the repository root. */
function sources(folder = root) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (["node_modules", "dist", ".git"].includes(entry.name)) return [];
    const path = join(folder, entry.name);
    return [relative(root, path), ...(entry.isDirectory() ? sources(path) : [])];
  });
}

/** Returns a predicate for whether a path is included in the npm package, and so in every release. */
function releasedFiles() {
  const { files } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const patterns = ["README.md", "LICENSE", ...files.filter((name) => !name.startsWith("!"))].map(
    (name) => new RegExp(`^${name.replaceAll(".", "\\.").replaceAll("*", "[^/]*")}(/|$)`),
  );
  return (path) => patterns.some((pattern) => pattern.test(relative(root, path)));
}

/**
 * Returns the names by which a document may refer to files. A name may omit `packages/` or any
 * other leading directories. In a package's README, other leading directories may be omitted only
 * for that package's own files.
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

/** Returns the anchors of a document's headings, as GitHub derives them. */
function anchorsOf(file) {
  const prose = readFileSync(file, "utf8").replace(/^```.*?^```/gms, "");
  return [...prose.matchAll(/^#+ (.*)/gm)].map(([, title]) => headingAnchor(title));
}

/** Returns the concatenated contents of the files whose paths match. */
function textOf(paths, pattern) {
  const matching = paths.filter((path) => pattern.test(path));
  return matching.map((path) => readFileSync(join(root, path), "utf8")).join("\n");
}

/** Checks that the flags in a manual page exist, and that a test runs its `sh` blocks. */
function checkCommands(file, text, { words, tests }, report) {
  const commands = text
    .replaceAll("\\\n", " ")
    .match(/(?:`--|\b(?:etcd|etcdctl|etcdutl|kvorum) )[^`|\n]*/g);
  for (const [, flag] of (commands ?? [])
    .join("\n")
    .matchAll(/(?<![\w-])--([a-z][\w-]*\w)(?![\w*-])/g)) {
    if (!words.has(flag)) report(file, `names the flag --${flag}, which does not exist`);
  }
  if (/^```sh$/m.test(text) && !tests.includes(`${relative(root, file)}"`)) {
    report(file, "no test runs its sh blocks");
  }
}

/** @param report - called with a file and a description of each problem. */
export function checkDocuments(report) {
  const paths = sources();
  const isReleased = releasedFiles();
  const code = {
    words: new Set(textOf(paths, /(?<!\.test)\.(ts|mjs|cjs)$/).match(/[a-z][\w-]*/g)),
    tests: textOf(paths, /\.test\.ts$/),
  };
  for (const file of documents()) {
    const known = namesFor(file, paths);
    const text = readFileSync(file, "utf8");
    if (/\n\n\|.*\n(?!\|[ :-]*-)/.test(text)) report(file, "a blank line splits a table");
    if (MANUAL_PAGE.test(relative(root, file))) checkCommands(file, text, code, report);
    for (const [, target, anchor] of text.matchAll(/\]\(([^)#\s]*)(?:#([^)]*))?\)/g)) {
      if (/^[a-z]+:/.test(target)) continue;
      const path = target === "" ? file : join(dirname(file), target);
      if (!existsSync(path)) report(file, `dead link ${target}`);
      else if (anchor !== undefined && !anchorsOf(path).includes(anchor))
        report(file, `dead link ${target}#${anchor}`);
      else if (isReleased(file) && !isReleased(path))
        report(file, `links to ${target}, which is not included in releases`);
    }
    const prose = text.replace(/^```.*?^```/gms, "");
    for (const [, name] of prose.matchAll(
      /`((?:packages|src|scripts|docs)\/[\w./-]+|[\w./-]+\.[cm]?[jt]s)`/g,
    )) {
      const isBuilt = name.includes("dist/") || name.endsWith(".cjs") || name.endsWith(".js");
      if (!isBuilt && !known.has(name.replace(/\/$/, "")))
        report(file, `names ${name}, which does not exist`);
    }
  }
}
