/** Polls one page of a list that the member filters and sorts. */

import { useEffect, useRef } from "preact/hooks";
import { get, sleep } from "../../api/client.ts";
import { type Resource, useResource } from "../../api/hooks.ts";
import type { Query } from "../../text/bytes.ts";
import { type ListView, lastOffset, PAGE_ROWS } from "../../ui/list-view.tsx";

export const REFRESH_MS = 2000;
/** A search scans every lease, so it waits until the user stops typing. */
const TYPING_DELAY_MS = 150;

/**
 * The previous page stays visible while the next one loads, so that its controls keep the focus.
 * @param countOf - returns the number of rows in all pages, if the listing reveals it.
 */
export function useListing<Listing>(
  path: string,
  view: ListView,
  query: Query,
  countOf: (listing: Listing) => number | undefined,
): Resource<Listing> {
  const { needle, offset } = view;
  const shown = useRef<{ needle: string; data?: Listing }>({ needle });
  const resource = useResource(
    async (signal) => {
      if (needle !== shown.current.needle) await sleep(TYPING_DELAY_MS, signal);
      const selection = { search: needle || undefined, offset, limit: PAGE_ROWS };
      return await get<Listing>(path, { ...query, ...selection }, signal);
    },
    [needle, offset, JSON.stringify(query)],
    { refreshMs: REFRESH_MS },
  );
  const count = resource.data && countOf(resource.data);
  const isPastEnd = count !== undefined && offset > lastOffset(count);
  useEffect(() => {
    if (isPastEnd) view.setOffset(lastOffset(count));
  }, [isPastEnd]);
  if (resource.data !== undefined && !isPastEnd) shown.current = { needle, data: resource.data };
  return { ...resource, data: resource.error === undefined ? shown.current.data : resource.data };
}
