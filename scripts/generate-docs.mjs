// npm run docs: writes the reference pages and the generated blocks of the other pages. With --check,
// fails if a page is out of date instead. Needs a build.

import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { commandPages } from "./docs/command-pages.mjs";
import { withGeneratedBlocks } from "./docs/generated-blocks.mjs";
import { libraryPage } from "./docs/library-page.mjs";
import { metricsPage } from "./docs/metrics-page.mjs";
import { root } from "./workspaces.mjs";

function filledPage(name) {
  try {
    return withGeneratedBlocks(readFileSync(join(root, name), "utf8"));
  } catch (cause) {
    throw new Error(`${name}: ${cause.message}`, { cause });
  }
}

const pages = {
  ...commandPages(),
  "docs/reference/library-api.md": libraryPage(),
  "docs/reference/metrics.md": await metricsPage(),
};
for (const file of readdirSync(join(root, "docs"), { recursive: true })) {
  if (file.endsWith(".md")) pages[`docs/${file}`] ??= filledPage(`docs/${file}`);
}
for (const [name, text] of Object.entries(pages)) {
  const path = join(root, name);
  if (existsSync(path) && readFileSync(path, "utf8") === text) continue;
  if (process.argv.includes("--check")) {
    console.error(`${name} is out of date; run npm run docs`);
    process.exitCode = 1;
  } else {
    writeFileSync(path, text);
  }
}
