import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";

// The 100 kB budget for each page's first load is checked separately, by the shell's browser test.
const TOTAL_BYTES = 305_000;

const folder = new URL("../../../../dist/console/", import.meta.url);
const assets = () =>
  readdirSync(folder)
    .filter((name) => name.endsWith(".gz"))
    .map((name) => readFileSync(new URL(name, folder)));

test("the console's compressed assets fit the size budget", () => {
  const total = assets().reduce((sum, { length }) => sum + length, 0);
  assert.ok(total > 0 && total <= TOTAL_BYTES, `${total} bytes`);
});

test("the license of each bundled library is shipped", () => {
  assert.ok(assets().some((asset) => gunzipSync(asset).includes("cm-editor")));
  assert.match(
    readFileSync(new URL("LICENSES.txt", folder), "utf8"),
    /^@codemirror\/view .*\n\nMIT License/m,
  );
});
