/** Pages through a listing with cursors, and filters the current page. */

import { ChevronLeft, ChevronRight } from "lucide";
import { useState } from "preact/hooks";
import { usePolled } from "../../api/hooks.ts";
import type { Query } from "../../text/bytes.ts";
import { Button } from "../../ui/button.tsx";
import { SearchField } from "../../ui/fields.tsx";

export const REFRESH_MS = 2000;
const PAGE_ITEMS = 50;

export function usePaging<Listing extends { readonly cursor: string | null }>(
  path: string,
  query: Query,
  subject = "list",
) {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [filter, setFilter] = useState("");
  const cursor = cursors.at(-1);
  const resource = usePolled<Listing>(path, { ...query, limit: PAGE_ITEMS, cursor }, REFRESH_MS);
  const next = resource.data?.cursor ?? null;
  const isPaged = next !== null || cursors.length > 0;
  const needle = filter.trim().toLowerCase();
  return {
    resource,
    needle,
    matches: (texts: readonly string[]) =>
      texts.some((text) => text.toLowerCase().includes(needle)),
    search: (
      <div class="leases-filter">
        <SearchField
          label={isPaged ? "Filter this page" : "Filter"}
          value={filter}
          onValue={setFilter}
        />
      </div>
    ),
    pager: isPaged && (
      <nav class="row leases-pager" aria-label={`Pages of the ${subject}`}>
        <span class="muted">Page {cursors.length + 1}</span>
        <Button
          icon={ChevronLeft}
          label="Previous page"
          disabled={cursors.length === 0}
          onClick={() => setCursors(cursors.slice(0, -1))}
        />
        <Button
          icon={ChevronRight}
          label="Next page"
          disabled={next === null}
          onClick={() => setCursors([...cursors, next!])}
        />
      </nav>
    ),
  };
}
