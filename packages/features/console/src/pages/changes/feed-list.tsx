/** The rows of the feed. A revision that changed several keys is a group that can be expanded. */

import { splitHeader } from "@kvorum/key-formats/consul";
import { isSecret } from "@kvorum/key-formats/secrets";
import { ChevronRight } from "lucide";
import { useMemo, useState } from "preact/hooks";
import type { Change } from "../../api/types.ts";
import { formatBytes, formatCount, formatNumber } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { Icon } from "../../ui/icon.tsx";
import { SafeText, TextEnd } from "../../ui/safe-text.tsx";
import { indexAfterKey, VirtualList } from "../../ui/virtual-list.tsx";
import { delimiter } from "../keys/data/location.ts";
import { sizeOf } from "../keys/data/store.ts";
import { ChangeBadge, changeKind } from "../keys/value/change-badge.tsx";
import { ChangeTime } from "../keys/value/change-time.tsx";
import { isBinary } from "../keys/value/formats.ts";
import { MASK } from "../keys/value/masked.tsx";
import { commonPrefix, type FeedRow, type Revision, toRows } from "./revisions.ts";

const ROW_HEIGHT = 36;
/** The number of keys that a group's row names. */
const PREVIEW_KEYS = 3;
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });

/** Screen readers announce the active row when its element ID changes, so each row has its own. */
const elementId = ({ revision, isNested, position }: FeedRow) =>
  `change-${revision.revision}-${isNested ? position : 0}`;

export function FeedList(props: {
  revisions: readonly Revision[];
  selected: Change | null;
  onSelect(change: Change): void;
}) {
  const { revisions, selected, onSelect } = props;
  const [expanded, setExpanded] = useState<ReadonlySet<number>>(new Set());
  const [activeId, setActiveId] = useState("");
  const rows = useMemo(() => toRows(revisions, expanded), [revisions, expanded]);
  const index = rows.findIndex(({ id }) => id === activeId);
  const active = rows[index];
  const isOpen = (row: FeedRow) => expanded.has(row.revision.revision);
  const moveTo = (row: FeedRow) => {
    setActiveId(row.id);
    if (row.change) onSelect(row.change);
  };
  const activate = (row: FeedRow) => {
    moveTo(row);
    if (row.change) return;
    const next = new Set(expanded);
    if (!next.delete(row.revision.revision)) next.add(row.revision.revision);
    setExpanded(next);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const { key } = event;
    const next = indexAfterKey(key, index, rows.length);
    if (next !== undefined) moveTo(rows[next]!);
    else if (active === undefined || event.altKey) return;
    else if (key === "Enter" || key === " ") activate(active);
    else if (key === "ArrowLeft" && active.isNested) moveTo(rows[index - active.position]!);
    else if (active.change) return;
    else if (key === (isOpen(active) ? "ArrowLeft" : "ArrowRight")) activate(active);
    else if (key === "ArrowRight") moveTo(rows[index + 1]!);
    else return;
    event.preventDefault();
  };
  const renderRow = (row: FeedRow) => {
    const { change, revision, isNested } = row;
    return (
      // biome-ignore lint/a11y/useKeyWithClickEvents lint/a11y/useFocusableInteractive: the tree has the focus
      <div
        key={row.id}
        id={elementId(row)}
        class={row === active ? "feed-row active" : "feed-row"}
        role="treeitem"
        aria-level={isNested ? 2 : 1}
        aria-posinset={row.position}
        aria-setsize={isNested ? revision.changes.length : revisions.length}
        aria-selected={change === selected}
        aria-expanded={change ? undefined : isOpen(row)}
        onClick={() => activate(row)}
      >
        <span class="muted">{!isNested && revision.revision}</span>
        {change ? <ChangeCells change={change} /> : <GroupCells revision={revision} />}
        <span class="feed-extra truncate muted small">{!isNested && timeOf(revision)}</span>
      </div>
    );
  };
  return (
    <>
      <div class="feed-row feed-head" aria-hidden="true">
        <span>Revision</span>
        <span>Type</span>
        <span>Key</span>
        <span class="feed-extra">Value</span>
        <span class="feed-extra">Time</span>
      </div>
      <VirtualList
        rows={rows}
        rowHeight={ROW_HEIGHT}
        renderRow={renderRow}
        reveal={active && { key: activeId, index }}
        attributes={{
          role: "tree",
          "aria-label": "Changes",
          "aria-activedescendant": active && elementId(active),
          onKeyDown,
        }}
      />
    </>
  );
}

function timeOf({ receivedAt, changes }: Revision) {
  if (receivedAt) return `Received ${clock.format(receivedAt)}`;
  const { time } = changes[0]!;
  return time ? <ChangeTime time={time} /> : "earlier";
}

function ChangeCells({ change }: { change: Change }) {
  return (
    <>
      <ChangeBadge change={change} />
      <span class="feed-key truncate">
        <TextEnd text={change.key} maxLength={200} />
      </span>
      <span class="feed-extra truncate mono muted">
        <SafeText text={previewOf(change)} maxLength={200} />
      </span>
    </>
  );
}

function GroupCells({ revision }: { revision: Revision }) {
  const { changes, isPartial } = revision;
  const first = changes[0]!;
  // The keys that a partial revision omits might not have the prefix.
  const prefix = isPartial ? "" : commonPrefix(revision, delimiter());
  const count = isPartial
    ? `${formatNumber(changes.length)}+ keys`
    : formatCount(changes.length, "key");
  const names = changes.slice(0, PREVIEW_KEYS).map(({ key }) => key.slice(prefix.length) || key);
  if (changes.length > PREVIEW_KEYS) names.push("…");
  return (
    <>
      {changes.every((change) => changeKind(change) === changeKind(first)) ? (
        <ChangeBadge change={first} />
      ) : (
        <Badge>mixed</Badge>
      )}
      <span class="feed-key feed-group truncate">
        <Icon icon={ChevronRight} size={14} />
        <b>{count}</b>
        {prefix && " under "}
        <TextEnd text={prefix} maxLength={200} />{" "}
        <span class="muted truncate">
          <SafeText text={names.join(", ")} maxLength={200} />
        </span>
      </span>
    </>
  );
}

function previewOf(change: Change): string {
  if (change.type === "delete") return "";
  const { key } = change;
  const value = change.value && splitHeader(key, change.value).value;
  if (isSecret(key, value)) return MASK;
  return value === undefined || isBinary(value)
    ? formatBytes(sizeOf(change))
    : value.replace(/\s+/g, " ");
}
