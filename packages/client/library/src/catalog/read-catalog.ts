/** Reads the catalog into a `CatalogView`. */

import { CATALOG_ROOT, type CatalogLayout, CatalogView, type KeyUpdate } from "@kvorum/catalog";
import type { Entry } from "../entry.ts";
import { keyText } from "../keys.ts";
import { DEFAULT_PAGE_KEYS } from "../limits.ts";
import type { ReadOptions, Store } from "../store.ts";

/** The methods through which a view is loaded and updated. */
export type LoadableView = Pick<
  CatalogView,
  "startLoad" | "apply" | "finishLoad" | "revisionOfKey" | "needsReload"
>;

export function catalogPrefixes(layout: CatalogLayout): string[] {
  return [CATALOG_ROOT, layout.prefix, ...layout.readPrefixes];
}

/** Converts entries to updates, skipping keys that are not valid UTF-8. */
function toUpdates(entries: readonly Entry<unknown>[]): KeyUpdate[] {
  return entries.flatMap((entry) => {
    const key = keyText(entry.keyBytes);
    return key === null ? [] : [{ key, entry }];
  });
}

/** Reads the prefixes at one revision, page by page, and returns that revision. */
export async function loadCatalog(
  store: Store<unknown>,
  view: LoadableView,
  prefixes: readonly string[],
  options: ReadOptions = {},
): Promise<number> {
  const { revision } = await store.list({ prefix: prefixes[0]! }, { ...options, limit: 1 });
  view.startLoad();
  const found = new Set<string>();
  let page: Entry<unknown>[] = [];
  const applyPage = (): void => {
    const updates = toUpdates(page);
    view.apply(updates, revision);
    for (const { key } of updates) if (view.revisionOfKey(key) !== 0) found.add(key);
    page = [];
  };
  for (const prefix of prefixes) {
    for await (const entry of store.scan({ prefix }, { ...options, revision })) {
      if (page.push(entry) === DEFAULT_PAGE_KEYS) applyPage();
    }
  }
  applyPage();
  view.finishLoad(found, revision);
  return revision;
}

/**
 * Reads the catalog once and returns a view that does not follow later changes. If `prefixes` is
 * set, the view contains only the keys under those prefixes.
 */
export async function readCatalog(
  store: Store<unknown>,
  layout: CatalogLayout,
  prefixes: readonly string[] = catalogPrefixes(layout),
  options: ReadOptions = {},
): Promise<CatalogView> {
  const view = new CatalogView(layout);
  await loadCatalog(store, view, prefixes, options);
  return view;
}
