// Fills the generated blocks of handwritten pages. A block is the text between these two lines:
//
//   <!-- npm run docs: DIRECTIVE -->
//   <!-- end -->
//
// The directives:
//
//   feature-gates        the table of feature gates
//   file PATH LANGUAGE   a file of the repository, as a code block

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { featureGates } from "../command-tables.mjs";
import { root } from "../workspaces.mjs";
import { code, escaped, table } from "./markdown.mjs";

const START = /^(?=<!-- npm run docs: )/m;
const BLOCK = /^(<!-- npm run docs: (.*) -->\n)[\s\S]*?^(<!-- end -->)$/m;

const directives = new Map([
  ["feature-gates", gatesBlock],
  ["file", fileBlock],
]);

/** @throws if a block has no end, or its directive names something that does not exist. */
export function withGeneratedBlocks(text) {
  const [head, ...parts] = text.split(START);
  const filled = parts.map((part) => {
    if (!BLOCK.test(part)) throw new Error(`no <!-- end --> after ${part.split("\n")[0]}`);
    return part.replace(BLOCK, (_, start, directive, end) => {
      const [name, ...args] = directive.split(" ");
      if (!directives.has(name)) throw new Error(`unknown directive ${name}`);
      return `${start}\n${directives.get(name)(args)}\n${end}`;
    });
  });
  return head + filled.join("");
}

function gatesBlock() {
  const rows = Object.entries(featureGates).map(([name, { stage, enabled, help }]) => [
    code(name),
    stage.toLowerCase(),
    code(String(enabled)),
    escaped(help),
  ]);
  return table(["Gate", "Stage", "Default", "Description"], rows);
}

function fileBlock([path, language]) {
  return `\`\`\`${language}\n${readFileSync(join(root, path), "utf8")}\`\`\`\n`;
}
