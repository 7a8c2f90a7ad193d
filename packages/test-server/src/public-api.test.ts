/**
 * What programs can import is a promise. A change to it fails here until somebody has looked at it:
 * KVORUM_REWRITE=1 writes today's declarations to docs/public-api.txt, to be read as a difference.
 */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const recorded = join(root, "docs/public-api.txt");
const types = join(root, "dist/types");

/** Files of declarations that hold a name which a program can write down. */
function publicFiles(): string[] {
  const library = readdirSync(join(types, "library"), { encoding: "utf8", recursive: true })
    .filter((file) => file.endsWith(".d.ts") && file !== "limits.d.ts")
    .map((file) => `library/${file}`);
  const others = ["client/errors", "client/endpoint", "etcd/embed"];
  const testing = ["test-server/index", "test-server/test-etcd", "test-server/test-member"];
  return [...library.sort(), ...[...others, ...testing].map((file) => `${file}.d.ts`)];
}

/** Without what is no promise: comments, imports, private and internal parts. */
function promises(file: string): string {
  return readFileSync(join(types, file), "utf8")
    .replace(/^ *\/\*\*[\s\S]*?\*\/\n/gm, "")
    .replace(/^import .*\n/gm, "")
    .replace(/^ *protected constructor\(\);\n/gm, "")
    .trim();
}

test("the public declarations are those that were reviewed", () => {
  const today = publicFiles()
    .map((file) => `==== ${file}\n${promises(file)}\n`)
    .join("\n");
  if (process.env["KVORUM_REWRITE"] === "1") writeFileSync(recorded, today);
  assert.equal(today, readFileSync(recorded, "utf8"), "see the head of public-api.test.ts");
});
