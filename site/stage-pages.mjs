// Copies the README, and every file that its links lead to, into VitePress's source directory.
// As on GitHub, a link may name a directory or a source file, so each of those becomes a page too.

import * as fs from "node:fs";
import { basename, dirname, extname, join } from "node:path";

const root = join(import.meta.dirname, "..");
const stage = join(import.meta.dirname, "dist/pages");
const FENCE = "````";
const RELATIVE_LINK = /(?<=\]\()(?![a-z]+:)[^)#\s]+/g;

const read = (path) => fs.readFileSync(join(root, path), "utf8");
const isImage = (path) => /\.(png|svg|webp)$/.test(path);

function stagedPath(path) {
  if (isImage(path)) return path;
  if (path.endsWith(".md")) return path.replace(/README\.md$/, "index.md");
  return `${path.replaceAll(".", "-").replace(/\/$/, "")}.md`;
}

function listing(directory) {
  const items = fs.readdirSync(join(root, directory)).map((name) => {
    const title = name.endsWith(".md") ? /^# (.*)/m.exec(read(join(directory, name)))[1] : name;
    return `- [${title}](${basename(directory)}/${name})`;
  });
  return `# ${basename(directory)}\n\n${items.join("\n")}\n`;
}

const paths = new Set(["README.md"]);

/** Returns the page for a path, and adds the targets of its links to `paths`. */
function pageOf(path) {
  const isDirectory = fs.statSync(join(root, path)).isDirectory();
  const language = extname(path).slice(1).replace("mjs", "js");
  if (!isDirectory && !path.endsWith(".md"))
    return `# ${path}\n\n${FENCE}${language}\n${read(path)}${FENCE}\n`;
  const text = isDirectory ? listing(path) : read(path);
  return text.replace(/^<!--.*-->$/gm, "").replace(RELATIVE_LINK, (link) => {
    const target = join(dirname(path), link);
    paths.add(target);
    return isImage(target) ? link : `/${stagedPath(target)}`;
  });
}

fs.rmSync(stage, { recursive: true, force: true });
for (const path of paths) {
  const destination = join(stage, stagedPath(path));
  fs.mkdirSync(dirname(destination), { recursive: true });
  if (isImage(path)) fs.copyFileSync(join(root, path), destination);
  else fs.writeFileSync(destination, pageOf(path));
}
