/**
 * Guards the public API: any change to the exported declarations fails this test until it is
 * reviewed. Run with KVORUM_REWRITE=1 to write the current declarations to docs/public-api.txt,
 * then review the diff.
 */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const recorded = join(root, "docs/public-api.txt");
const types = join(root, "dist/types");

/** Returns the declaration files that contain publicly visible names. */
function publicFiles(): string[] {
  const library = readdirSync(join(types, "library"), { encoding: "utf8", recursive: true })
    .filter((file) => file.endsWith(".d.ts") && file !== "limits.d.ts")
    .map((file) => `library/${file}`);
  const others = ["transport/errors", "transport/endpoint", "etcd/embed"];
  const testing = ["test-server/index", "test-server/test-etcd", "test-server/test-member"];
  return [...library.sort(), ...[...others, ...testing].map((file) => `${file}.d.ts`)];
}

/** Returns a file's declarations without comments, imports, and private or internal parts. */
function promises(file: string): string {
  return readFileSync(join(types, file), "utf8")
    .replace(/^ *\/\*\*[\s\S]*?\*\/\n/gm, "")
    .replace(/^import .*\n/gm, "")
    .replace(/^ *protected constructor\(\);\n/gm, "")
    .trim();
}

test("the public declarations match the reviewed snapshot", () => {
  const today = publicFiles()
    .map((file) => `==== ${file}\n${promises(file)}\n`)
    .join("\n");
  if (process.env["KVORUM_REWRITE"] === "1") writeFileSync(recorded, today);
  assert.equal(today, readFileSync(recorded, "utf8"), "see the comment at the top of this file");
});
