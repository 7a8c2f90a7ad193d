import assert from "node:assert/strict";
import { test } from "node:test";
import { Usage } from "./usage.ts";

test("usage keeps the largest children of many", () => {
  const usage = new Usage("p/", "/");
  for (let i = 1000; i < 2000; i++)
    for (const name of "ab") usage.add(`p/${i}/${name}`, i === 1007 ? 50 : 1);
  assert.deepEqual([usage.children, usage.bytes, usage.largest().length], [1000, 2098, 100]);
  assert.deepEqual(usage.largest()[0], { kind: "prefix", path: "p/1007/", keys: 2, bytes: 100 });
});
