import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { CatalogView, DEFAULT_LAYOUT } from "@kvorum/catalog";
import { CatalogRevisions } from "./catalog-revisions.ts";

test("a reload is reported only if it changes the view without a new revision", () => {
  const view = new CatalogView(DEFAULT_LAYOUT);
  let count = 0;
  new CatalogRevisions(view, { authState: "", raise: () => void count++ });
  const load = (ids: string, revision: number): number => {
    const keys = [...ids].map((id) => `services/web/${id}`);
    const entry = { valueBytes: utf8ToBytes("a:1"), revision: 2, createRevision: 2, lease: null };
    view.startLoad();
    for (const key of keys) view.apply([{ key, entry }], revision);
    view.finishLoad(new Set(keys), revision);
    return count;
  };
  assert.deepEqual([load("a", 10), load("a", 10), load("abc", 20), load("abcd", 20)], [0, 0, 0, 1]);
});
