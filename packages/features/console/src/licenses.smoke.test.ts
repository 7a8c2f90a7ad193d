import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";

const folder = new URL("../../../../dist/console/", import.meta.url);
const assets = () =>
  readdirSync(folder)
    .filter((name) => name.endsWith(".gz"))
    .map((name) => readFileSync(new URL(name, folder)));

test("the license of each bundled library is shipped", () => {
  assert.ok(assets().some((asset) => gunzipSync(asset).includes("cm-editor")));
  assert.match(
    readFileSync(new URL("LICENSES.txt", folder), "utf8"),
    /^@codemirror\/view .*\n\nMIT License/m,
  );
});
