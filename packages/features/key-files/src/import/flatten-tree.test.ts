import assert from "node:assert/strict";
import { test } from "node:test";
import { flattenTree } from "./flatten-tree.ts";

function flatten(files: Record<string, string>, skipped: string[] = []) {
  const entries = Object.entries(files).map(([path, value]) => ({
    key: `p/${path}`,
    value,
    hadLease: false,
  }));
  return flattenTree({ entries, skipped }, "p/", []);
}

test("each file is flattened below its path", () => {
  const files = { "shop/prod.yaml": "db: {port: 007, user: null}", "a.b.JSON": '{"on": [true]}' };
  const { entries, nulls, kept } = flatten(files, ["linked.yml", ".git"]);
  assert.deepEqual(
    entries.map(({ key, value }) => `${key}=${value}`),
    ["p/a.b/on/0=true", "p/shop/prod/db/port=007"],
  );
  assert.deepEqual([nulls, kept], [["p/shop/prod/db/user"], ["linked", ".git"]]);
});

test("an error names its files", () => {
  for (const [files, message] of [
    [
      { "a.yaml": "b: {c: 1}", "a/b.json": '{"c": 1}' },
      /Both a.yaml and a\/b.json have the key "p\/a\/b\/c"/,
    ],
    [{ "README.md": "a: 1" }, /README.md is not a YAML or JSON file/],
    [{ "a.json": '{"b": 1,}' }, /a.json: /],
    [{ "a.yaml": "" }, /a.yaml: /],
  ] as const) {
    assert.throws(() => flatten(files), message);
  }
});
