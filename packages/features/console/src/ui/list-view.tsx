/** The filter, order and page of a list. They are kept in the URL. */

import { ChevronLeft, ChevronRight, ChevronsLeft, ChevronsRight, type IconNode } from "lucide";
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
  const goTo = (target: number, { currentTarget }: Event) => {
    view.setOffset(Math.max(0, Math.min(target, last ?? target)));
    scrollToListStart(currentTarget as Element);
  };
  const button = (label: string, icon: IconNode, isDisabled: boolean, target: number) => (
    <Button
      icon={icon}
      label={label}
      aria-disabled={isDisabled}
      onClick={(event) => isDisabled || goTo(target, event)}
    />
  );
  const onKeyDown = (event: KeyboardEvent) => {
    const input = event.currentTarget as HTMLInputElement;
    if (event.key !== "Enter" || !/^\d+$/.test(input.value.trim())) return;
    goTo((Number(input.value) - 1) * PAGE_ROWS, event);
    input.value = "";
  };
  const number = (start: number) => formatNumber(start / PAGE_ROWS + 1);
  return (
    <nav class="row pager" aria-label={`Pages of ${label}`}>
      <span class="muted" role="status">
        Page {number(offset)}
        {last !== undefined && ` of ${number(last)}`}
      </span>
      <input
        class="input"
        aria-label="Go to page"
        placeholder="Go to"
        inputMode="numeric"
        enterkeyhint="go"
        onKeyDown={onKeyDown}
      />
      <span class="row">
        {button("First page", ChevronsLeft, offset === 0, 0)}
        {button("Previous page", ChevronLeft, offset === 0, offset - PAGE_ROWS)}
        {button("Next page", ChevronRight, isLast, offset + PAGE_ROWS)}
        {last !== undefined && button("Last page", ChevronsRight, isLast, last)}
      </span>
    </nav>
  );
}

/** @param control - an element below a list, which has just selected other rows. */
export function scrollToListStart(control: Element): void {
  control.closest(".card, .page")!.scrollIntoView({ block: "start" });
}

/** Returns the rows of the current page, or of the last page if the list has become shorter. */
export function pageOf<Row>(rows: readonly Row[], view: ListView): readonly Row[] {
  const offset = Math.min(view.offset, lastOffset(rows.length));
  return rows.slice(offset, offset + PAGE_ROWS);
}
