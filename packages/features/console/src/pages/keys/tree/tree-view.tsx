import { ArrowUpToLine, ChevronRight, FileText, Folder, FolderOpen, Info, Timer } from "lucide";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { useOutdated } from "../../../api/hooks.ts";
import { navigate, route } from "../../../navigation/router.ts";
import { formatBytes } from "../../../text/format.ts";
import { Icon } from "../../../ui/icon.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { ErrorState } from "../../../ui/states.tsx";
import { indexAfterKey, VirtualList } from "../../../ui/virtual-list.tsx";
import { TREE_PAGE_ITEMS } from "../data/limits.ts";
import { ancestorsOf, delimiter, keysHref, viewedRevision } from "../data/location.ts";
import { list, storeRevision } from "../data/store.ts";
import { KeyTree, rowId, type TreeRow } from "./key-tree.ts";

export const ROW_HEIGHT = 30;

/**
 * At phone width, the detail pane replaces the tree. The details of a prefix therefore open only
 * when the user taps the prefix's icon.
 */
const isPhone = () => matchMedia("(width <= 760px)").matches;

/** @param poll - changes after each poll of the store. Each change rereads the visible rows. */
export function TreeView({ poll }: { poll: unknown }) {
  const separator = delimiter();
  const revision = viewedRevision();
  const tree = useMemo(() => {
    const query = { delimiter: separator, revision, limit: TREE_PAGE_ITEMS, values: false };
    return new KeyTree((prefix, from) => list({ ...query, prefix, from }));
  }, [separator, revision]);
  const rows = tree.rows.value;
  const rendered = useRef<readonly TreeRow[]>([]);
  const { key, prefix } = route.value.params;
  const path = key ?? prefix ?? "";
  const selectedId = rowId({ kind: key === undefined ? "prefix" : "key", path });
  const [active, setActive] = useState<Pick<TreeRow, "kind" | "path">>({ kind: "key", path: "" });
  const activeIndex = useMemo(
    () => rows.findIndex((row) => row.path === active.path && row.kind === active.kind),
    [rows, active],
  );

  useEffect(() => {
    if (path === "" || (rowId(active) === selectedId && activeIndex >= 0)) return;
    setActive({ kind: key === undefined ? "prefix" : "key", path });
    void tree.reveal(ancestorsOf(path, separator), path);
  }, [tree, selectedId]);
  const reload = () => {
    if (tree.error.peek() !== undefined) {
      onRendered(rendered.current);
      if (path !== "" && activeIndex < 0) void tree.reveal(ancestorsOf(path, separator), path);
    }
    if (revision === undefined) void tree.refresh(rendered.current, storeRevision.value);
  };
  useEffect(reload, [poll, storeRevision.value]);
  const error = tree.error.value;
  const hasRows = rows[0]?.kind !== "more";
  useOutdated({ error: hasRows ? error : undefined, loadedAt: tree.loadedAt, reload });

  const onRendered = (visible: readonly TreeRow[]) => {
    rendered.current = visible;
    for (const row of visible) if (row.kind === "more") void tree.loadMore(row.parent);
  };
  const select = (row: TreeRow) => navigate(keysHref({ [row.kind]: row.path }));
  const open = (row: TreeRow, event: Event) => {
    setActive(row);
    if (row.kind === "earlier") void tree.loadFromStart(row.parent);
    if (row.kind === "key") select(row);
    if (row.kind !== "prefix") return;
    const target = event.target as Element;
    if (target.closest(".tree-details")) return select(row);
    const onlyToggles = isPhone() || target.closest(".tree-chevron") !== null;
    const toggles = onlyToggles || rowId(row) === selectedId;
    tree.setExpanded(row.path, !(toggles && tree.isExpanded(row.path)));
    if (!onlyToggles) select(row);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const row = rows[activeIndex];
    const next = indexAfterKey(event.key, activeIndex, rows.length);
    const isOpen = row?.kind === "prefix" && tree.isExpanded(row.path);
    if (next !== undefined) setActive(rows[next]!);
    else if (row === undefined || event.altKey) return;
    else if (event.key === "Enter" || event.key === " ") open(row, event);
    else if (event.key === "ArrowRight" && isOpen) setActive(rows[activeIndex + 1] ?? row);
    else if (event.key === "ArrowRight" && row.kind === "prefix") tree.setExpanded(row.path, true);
    else if (event.key === "ArrowLeft" && isOpen) tree.setExpanded(row.path, false);
    else if (event.key === "ArrowLeft" && row.depth > 0)
      setActive({ kind: "prefix", path: row.parent });
    else return;
    event.preventDefault();
  };
  const renderRow = (row: TreeRow, index: number) => (
    // biome-ignore lint/a11y/useKeyWithClickEvents lint/a11y/useFocusableInteractive: the tree has the focus
    <div
      key={rowId(row)}
      id={index === activeIndex ? "active-tree-row" : undefined}
      class="tree-row"
      role="treeitem"
      aria-level={row.depth + 1}
      aria-selected={rowId(row) === selectedId}
      aria-expanded={row.kind === "prefix" ? tree.isExpanded(row.path) : undefined}
      style={{ "--depth": Math.min(row.depth, 12) }}
      onClick={(event) => open(row, event)}
    >
      <RowContent row={row} isExpanded={tree.isExpanded(row.path)} separator={separator} />
    </div>
  );

  if (rows.length === 0) return <p class="pane-message muted">No keys</p>;
  if (error !== undefined && !hasRows) return <ErrorState error={error} onRetry={reload} />;
  return (
    <VirtualList
      rows={rows}
      rowHeight={ROW_HEIGHT}
      renderRow={renderRow}
      reveal={activeIndex < 0 ? undefined : { key: rowId(active), index: activeIndex }}
      onRendered={onRendered}
      attributes={{
        role: "tree",
        "aria-label": "Keys",
        "aria-activedescendant": activeIndex < 0 ? undefined : "active-tree-row",
        onKeyDown,
      }}
    />
  );
}

interface RowContentProps {
  row: TreeRow;
  isExpanded: boolean;
  separator: string;
}

/** Returning the same element lets Preact skip the rows that stay visible during a scroll. */
function RowContent(props: RowContentProps) {
  return useMemo(() => renderContent(props), [props.row, props.isExpanded]);
}

function renderContent(props: RowContentProps) {
  const { kind, path, parent, size, hasLease } = props.row;
  const name = path.slice(parent.length);
  switch (kind) {
    case "more":
      return (
        <>
          <span class="spinner" />
          <span class="muted">Loading…</span>
        </>
      );
    case "earlier":
      return (
        <>
          <Icon icon={ArrowUpToLine} />
          <span class="muted">Show from the first key</span>
        </>
      );
    case "prefix":
      return (
        <>
          <span class="tree-chevron">
            <Icon icon={ChevronRight} size={14} />
          </span>
          <Icon icon={props.isExpanded ? FolderOpen : Folder} />
          <span class="grow truncate">
            <SafeText text={name.slice(0, -props.separator.length) || name} maxLength={200} />
          </span>
          <span class="tree-details phone-only">
            <Icon icon={Info} />
          </span>
        </>
      );
    case "key":
      return (
        <>
          <Icon icon={hasLease ? Timer : FileText} />
          <span class="grow truncate">
            {name === "" ? <i>value of the prefix</i> : <SafeText text={name} maxLength={200} />}
          </span>
          <span class="tree-size">{formatBytes(size ?? 0)}</span>
        </>
      );
  }
}
