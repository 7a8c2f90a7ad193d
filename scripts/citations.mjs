// Checks citations of the specification in comments. A citation such as `docs/spec/apply.md 5.3 and
// 6` must name an existing page. Each cited number must appear on that page as a heading or in
// bold.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const NUMBER = String.raw`\d+S?(?:\.\d+)*`;
const CITATION = new RegExp(
  String.raw`docs/spec/([a-z0-9-]+)\.md((?:(?:,| and| to| -|-)? ?${NUMBER})*)`,
  "g",
);

/** Returns the section and rule numbers of a page. */
function numbersOf(page) {
  const text = readFileSync(page, "utf8");
  const found = new RegExp(String.raw`^#+ (${NUMBER})\.? |\*\*(${NUMBER})\*\*`, "gm");
  return new Set([...text.matchAll(found)].map((match) => match[1] ?? match[2]));
}

/** Joins comment lines, so that a citation can span a line break. */
const unwrapped = (text) => text.replace(/\n\s*(?:\*|\/\/) ?/g, " ");

/** Returns a message for each invalid citation in a source file's text. */
export function citationFindings(root, text) {
  const findings = [];
  for (const [, name, list] of unwrapped(text).matchAll(CITATION)) {
    const page = pages(root).get(name);
    if (page === undefined) {
      findings.push(`cites docs/spec/${name}.md, which does not exist`);
      continue;
    }
    for (const [number] of list.matchAll(new RegExp(NUMBER, "g"))) {
      if (!page.has(number))
        findings.push(`cites docs/spec/${name}.md ${number}, which does not exist`);
    }
  }
  return findings;
}

let known = null;

function pages(root) {
  if (known !== null) return known;
  const folder = join(root, "docs", "spec");
  const names = existsSync(folder) ? readdirSync(folder) : [];
  known = new Map(
    names
      .filter((name) => name.endsWith(".md"))
      .map((name) => [name.slice(0, -3), numbersOf(join(folder, name))]),
  );
  return known;
}
