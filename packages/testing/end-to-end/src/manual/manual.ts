/** The commands of the manual, which the guests run unchanged. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "@kvorum/testkit";

/** Returns the first code block that contains `text`, on a page below `docs`. */
export function manual(text: string, page = "start/installation.md"): string {
  const source = readFileSync(join(repositoryRoot, "docs", page), "utf8");
  const blocks = [...source.matchAll(/^ *```\w+\n(.*?)^ *```/gms)];
  const block = blocks.find(([, code]) => code!.includes(text));
  assert.ok(block, `${page} has no code block with ${text}`);
  return block[1]!;
}
