// Citations of the specification in comments: `docs/spec/apply.md 5.3 and 6` must name a page and
// numbers that stand in it, as headings or in bold.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const NUMBER = String.raw`\d+S?(?:\.\d+)*`;
const CITATION = new RegExp(
  String.raw`docs/spec/([a-z0-9-]+)\.md((?:(?:,| and| to| -|-)? ?${NUMBER})*)`,
  "g",
);

/** Numbers of a page's sections and rules. */
function numbersOf(page) {
  const text = readFileSync(page, "utf8");
  const found = new RegExp(String.raw`^#+ (${NUMBER})\.? |\*\*(${NUMBER})\*\*`, "gm");
  return new Set([...text.matchAll(found)].map((match) => match[1] ?? match[2]));
}

/** Takes comments apart so that a citation may go over the end of a line. */
const unwrapped = (text) => text.replace(/\n\s*(?:\*|\/\/) ?/g, " ");

/** What is wrong with the citations in one source text. */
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
