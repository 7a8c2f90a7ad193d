import type { ComponentChildren, HTMLAttributes } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";

/**
 * The number of extra rows rendered above and below the viewport. The rendered range also moves in
 * steps of this many rows.
 */
const OVERSCAN = 8;

export interface VirtualListProps<Row> {
  rows: readonly Row[];
  rowHeight: number;
  /** Must return a keyed element that is `rowHeight` pixels high. */
  renderRow(row: Row, index: number): ComponentChildren;
  /** Scrolls to this row whenever its key changes. */
  reveal?: { readonly key: string; readonly index: number } | undefined;
  onRendered?(rows: readonly Row[]): void;
  /** Attributes of the scrolling element. */
  attributes: HTMLAttributes<HTMLDivElement> & { role: "tree" | "listbox" };
}

/** A list that renders only the rows near the viewport. */
export function VirtualList<Row>(props: VirtualListProps<Row>) {
  const { rows, rowHeight, reveal } = props;
  const ref = useRef<HTMLDivElement>(null);
  const [step, setStep] = useState(0);
  const [height, setHeight] = useState(innerHeight);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => setHeight(ref.current?.clientHeight ?? 0));
    observer.observe(ref.current!);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => {
    if (reveal === undefined) return;
    const list = ref.current!;
    const top = reveal.index * rowHeight;
    list.scrollTop = Math.min(top, Math.max(list.scrollTop, top + rowHeight - list.clientHeight));
  }, [reveal?.key]);
  const first = Math.max(0, Math.min((step - 1) * OVERSCAN, rows.length - 1));
  const rendered = rows.slice(first, first + Math.ceil(height / rowHeight) + 3 * OVERSCAN);
  useEffect(() => props.onRendered?.(rendered), [rows, first, height]);
  return (
    <div
      ref={ref}
      class="virtual-list"
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the role is in `attributes`
      tabIndex={0}
      onScroll={(event) =>
        setStep(Math.floor(event.currentTarget.scrollTop / rowHeight / OVERSCAN))
      }
      {...(props.attributes as object)}
    >
      <div style={{ height: `${rows.length * rowHeight}px`, paddingTop: `${first * rowHeight}px` }}>
        {rendered.map((row, offset) => props.renderRow(row, first + offset))}
      </div>
    </div>
  );
}

/**
 * Returns the row index that a navigation key selects in a list of `count` rows. Returns undefined
 * if `key` is not a navigation key.
 */
export function indexAfterKey(key: string, index: number, count: number): number | undefined {
  const page = 15;
  const steps = {
    ArrowUp: -1,
    ArrowDown: 1,
    PageUp: -page,
    PageDown: page,
    Home: -count,
    End: count,
  };
  const step = steps[key as keyof typeof steps];
  return step && count > 0 ? Math.max(0, Math.min(count - 1, index + step)) : undefined;
}
