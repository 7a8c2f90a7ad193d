import { ArrowDown, ArrowUp } from "lucide";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Icon } from "./icon.tsx";
import { type ListView, type Order, Pager, pageOf } from "./list-view.tsx";

export interface Column<Row> {
  readonly header: string;
  cell(row: Row): ComponentChildren;
  /** Makes the column sortable. */
  sortBy?(row: Row): string | number;
  readonly align?: "right";
  /** For a column of buttons: the header is only for screen readers. */
  readonly isActions?: boolean;
  /** Hides the column at phone width. */
  readonly isSecondary?: boolean;
}

export interface TableProps<Row> {
  /** The accessible name. */
  label: string;
  columns: readonly (Column<Row> | false)[];
  rows: readonly Row[];
  rowKey(row: Row): string | number;
  /** At phone width, shows each row as a list of labeled values. For tables with many columns. */
  isStacked?: boolean;
  /** Replaces the table if there are no rows. */
  empty?: ComponentChildren;
  /** Shows one page of the sorted rows, and keeps the order in the URL. */
  view?: ListView;
  /** With `view`: `rows` is a page that the member has selected, from this many sorted rows. */
  count?: number;
}

export function Table<Row>(props: TableProps<Row>) {
  const { view, count } = props;
  const [localOrder, setLocalOrder] = useState<Order>({ column: "", isDescending: false });
  if (props.rows.length === 0 && props.empty) return <>{props.empty}</>;
  const order = view?.order ?? localOrder;
  const columns = props.columns.filter((column) => column !== false);
  const sortBy = columns.find(({ header }) => header === order.column)?.sortBy;
  const sign = order.isDescending ? -1 : 1;
  const sorted =
    sortBy && count === undefined
      ? props.rows.toSorted((a, b) => sign * compare(sortBy(a), sortBy(b)))
      : props.rows;
  const rows = view && count === undefined ? pageOf(sorted, view) : sorted;
  const headerCell = (column: Column<Row>) => {
    const { header } = column;
    const isSorted = header === order.column;
    const direction = order.isDescending ? "descending" : "ascending";
    const sort = () =>
      (view?.setOrder ?? setLocalOrder)({
        column: header,
        isDescending: isSorted && !order.isDescending,
      });
    return (
      <th scope="col" class={classOf(column)} aria-sort={isSorted ? direction : undefined}>
        {column.sortBy ? (
          <button type="button" onClick={sort}>
            {header}
            {isSorted && <Icon icon={order.isDescending ? ArrowDown : ArrowUp} size={12} />}
          </button>
        ) : (
          <span class={column.isActions ? "sr-only" : undefined}>{header}</span>
        )}
      </th>
    );
  };
  const table = (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it
    <div class={props.isStacked ? "table stacked" : "table"} tabIndex={0}>
      <table aria-label={props.label}>
        <thead>
          <tr>{columns.map(headerCell)}</tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={props.rowKey(row)}>
              {columns.map((column) => (
                <td class={classOf(column)} data-label={column.header}>
                  {props.isStacked ? <div>{column.cell(row)}</div> : column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
  if (view === undefined) return table;
  return (
    <>
      {table}
      <Pager label={props.label.toLowerCase()} view={view} count={count ?? props.rows.length} />
    </>
  );
}

const compare = (a: string | number, b: string | number): number => Number(a > b) - Number(a < b);

function classOf<Row>({ align, isActions, isSecondary }: Column<Row>): string {
  return [align, isActions && "actions", isSecondary && "wide-only"].filter(Boolean).join(" ");
}
