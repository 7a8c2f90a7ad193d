/** The filter, order and page of a list. They are kept in the URL. */

import { ChevronLeft, ChevronRight } from "lucide";
import { route, setParams } from "../navigation/router.ts";
import { formatNumber } from "../text/format.ts";
import { Button } from "./button.tsx";
import { SearchField } from "./fields.tsx";

export const PAGE_ROWS = 50;

export interface Order {
  /** The header of the sorted column. Empty for the list's default order. */
  readonly column: string;
  readonly isDescending: boolean;
}

export interface ListView {
  /** The filter, trimmed and in lower case. */
  readonly needle: string;
  readonly order: Order;
  /** The number of rows before the current page. */
  readonly offset: number;
  matches(texts: readonly string[]): boolean;
  setOrder(order: Order): void;
  setOffset(offset: number): void;
}

/** The parameters to remove when the page shows another list. */
export const NO_POSITION = { sort: undefined, descending: undefined, page: undefined };

/** @param pageParameter - distinguishes a second list on the same page. */
export function listView(pageParameter = "page"): ListView {
  const { filter = "", sort = "", descending, [pageParameter]: page = "" } = route.value.params;
  const needle = filter.trim().toLowerCase();
  return {
    needle,
    order: { column: sort, isDescending: descending === "true" },
    offset: /^[1-9]\d{0,5}$/.test(page) ? (Number(page) - 1) * PAGE_ROWS : 0,
    matches: (texts) => texts.some((text) => text.toLowerCase().includes(needle)),
    setOrder: ({ column, isDescending }) =>
      setParams({ ...NO_POSITION, sort: column, descending: isDescending || undefined }),
    setOffset: (offset) =>
      setParams({ [pageParameter]: offset === 0 ? undefined : offset / PAGE_ROWS + 1 }),
  };
}

export function ListFilter({ label = "Filter" }: { label?: string }) {
  return (
    <div class="list-filter">
      <SearchField
        label={label}
        value={route.value.params["filter"] ?? ""}
        onValue={(value) => setParams({ filter: value || undefined, page: undefined })}
      />
    </div>
  );
}

/** The offset of the last page of `count` rows. */
export const lastOffset = (count: number): number =>
  Math.max(0, Math.ceil(count / PAGE_ROWS) - 1) * PAGE_ROWS;

interface PagerProps {
  label: string;
  view: ListView;
  /** The number of rows in all pages. If it is not known, `hasNext` applies. */
  count?: number | undefined;
  hasNext?: boolean;
}

/** The buttons are never `disabled`, because a disabled button loses the keyboard focus. */
export function Pager({ label, view, count, hasNext = false }: PagerProps) {
  const last = count === undefined ? undefined : lastOffset(count);
  const offset = Math.min(view.offset, last ?? view.offset);
  const isLast = last === undefined ? !hasNext : offset === last;
  if (offset === 0 && isLast) return null;
  const number = (start: number) => formatNumber(start / PAGE_ROWS + 1);
  return (
    <nav class="row pager" aria-label={`Pages of ${label}`}>
      <span class="muted" role="status">
        Page {number(offset)}
        {last !== undefined && ` of ${number(last)}`}
      </span>
      <Button
        icon={ChevronLeft}
        label="Previous page"
        aria-disabled={offset === 0}
        onClick={() => offset > 0 && view.setOffset(offset - PAGE_ROWS)}
      />
      <Button
        icon={ChevronRight}
        label="Next page"
        aria-disabled={isLast}
        onClick={() => !isLast && view.setOffset(offset + PAGE_ROWS)}
      />
    </nav>
  );
}

/** Returns the rows of the current page, or of the last page if the list has become shorter. */
export function pageOf<Row>(rows: readonly Row[], view: ListView): readonly Row[] {
  const offset = Math.min(view.offset, lastOffset(rows.length));
  return rows.slice(offset, offset + PAGE_ROWS);
}
