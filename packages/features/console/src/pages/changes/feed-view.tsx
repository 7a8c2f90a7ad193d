/** Lists recent changes, and follows new ones. */

import { splitHeader } from "@kvorum/key-formats/consul";
import { isSecret } from "@kvorum/key-formats/secrets";
import { Eraser, Pause, Play, Radio } from "lucide";
import { useMemo, useState } from "preact/hooks";
import { useAction } from "../../api/hooks.ts";
import type { Change } from "../../api/types.ts";
import { useCommands } from "../../navigation/commands.ts";
import { route, setParams } from "../../navigation/router.ts";
import { formatBytes, formatCount } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { SearchField } from "../../ui/fields.tsx";
import { PageHeader } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, ErrorState, Notice } from "../../ui/states.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { indexAfterKey, VirtualList } from "../../ui/virtual-list.tsx";
import { sizeOf } from "../keys/data/store.ts";
import { ChangeBadge } from "../keys/value/change-badge.tsx";
import { ChangeTime } from "../keys/value/change-time.tsx";
import { isBinary } from "../keys/value/formats.ts";
import { MASK } from "../keys/value/masked.tsx";
import { ChangeDetail } from "./change-detail.tsx";
import { PrefixField, ViewTabs } from "./controls.tsx";
import { type FeedItem, useFeed } from "./use-feed.ts";

const ROW_HEIGHT = 36;
const TYPES = [
  { id: "all", title: "All" },
  { id: "put", title: "Puts" },
  { id: "delete", title: "Deletions" },
] as const;
const STATES = {
  live: ["success", "Live"],
  paused: ["neutral", "Paused"],
  browsing: ["neutral", "Older changes"],
  connecting: ["warning", "Connecting"],
  failed: ["danger", "Stopped"],
} as const;
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });

export function FeedView() {
  const { prefix = "", filter = "" } = route.value.params;
  const type = TYPES.find(({ id }) => id === route.value.params["type"])?.id ?? "all";
  const [isPaused, setPaused] = useState(false);
  const [selected, setSelected] = useState<FeedItem | null>(null);
  const feed = useFeed(prefix, isPaused);
  const older = useAction(feed.loadOlder);
  const items = useMemo(() => {
    const needle = filter.toLowerCase();
    const matches = (change: Change) =>
      [change.key, change.type === "put" ? change.value : undefined].some((text) =>
        text?.toLowerCase().includes(needle),
      );
    return feed.items.filter(
      ({ change }) => (type === "all" || change.type === type) && matches(change),
    );
  }, [feed.items, filter, type]);
  const toggle = {
    title: isPaused ? "Resume" : "Pause",
    icon: isPaused ? Play : Pause,
    run: () => setPaused(!isPaused),
  };
  useCommands([
    { ...toggle, shortcut: "p" },
    { title: "Clear the list", icon: Eraser, run: feed.clear },
  ]);
  const [tone, stateTitle] = STATES[feed.state];
  const actions = (
    <>
      <span role="status">
        <Badge tone={tone} hasDot>
          {stateTitle}
        </Badge>
      </span>
      <Button icon={toggle.icon} onClick={toggle.run}>
        {toggle.title}
      </Button>
      <Button icon={Eraser} label="Clear the list" onClick={feed.clear} />
    </>
  );
  return (
    <>
      <PageHeader title="Changes" description="Recent and live writes." actions={actions} />
      <ViewTabs selected="feed" />
      <div class="row split-filters feed-filters">
        <PrefixField prefix={prefix} />
        <SearchField
          label="Filter"
          value={filter}
          onValue={(text) => setParams({ filter: text || undefined })}
        />
        <Tabs
          label="Type"
          isSegmented
          tabs={TYPES}
          selected={type}
          onSelect={(id) => setParams({ type: id === "all" ? undefined : id })}
        />
        <span class="muted small">{formatCount(items.length, "change")}</span>
        {feed.hasOlder && (
          <Button isSmall isPending={older.isPending} onClick={() => older.run()}>
            Load older changes
          </Button>
        )}
      </div>
      <ErrorState error={feed.error} onRetry={feed.restart} />
      <ErrorState error={older.error} />
      {feed.state === "browsing" && (
        <Notice tone="neutral" actions={<Button onClick={feed.restart}>Back to the latest</Button>}>
          Newer changes have been removed from the list to make space for older ones.
        </Notice>
      )}
      <div class={`split feed fill-page${selected ? " has-selection" : ""}`}>
        <div class="split-list">
          {items.length > 0 && (
            <FeedList items={items} selected={selected} onSelect={setSelected} />
          )}
          {items.length === 0 && (
            <EmptyState
              icon={Radio}
              title={feed.items.length > 0 ? "No change matches the filter" : "Waiting for changes"}
            >
              Changes appear here as soon as they are committed.
            </EmptyState>
          )}
        </div>
        {selected && (
          <ChangeDetail
            change={selected.change}
            prefix={prefix}
            onClose={() => setSelected(null)}
          />
        )}
      </div>
    </>
  );
}

function FeedList(props: {
  items: readonly FeedItem[];
  selected: FeedItem | null;
  onSelect(item: FeedItem): void;
}) {
  const { items, selected, onSelect } = props;
  const index = selected ? items.indexOf(selected) : -1;
  const onKeyDown = (event: KeyboardEvent) => {
    const next = indexAfterKey(event.key, index, items.length);
    if (next === undefined) return;
    event.preventDefault();
    onSelect(items[next]!);
  };
  const renderRow = (item: FeedItem) => (
    // biome-ignore lint/a11y/useKeyWithClickEvents lint/a11y/useFocusableInteractive: the list has the focus
    <div
      key={item.id}
      class="feed-row"
      role="option"
      aria-selected={item === selected}
      onClick={() => onSelect(item)}
    >
      <span class="muted">{item.change.revision}</span>
      <ChangeBadge change={item.change} />
      <span class="truncate">
        <SafeText text={item.change.key} maxLength={200} />
      </span>
      <span class="feed-extra truncate mono muted">
        <SafeText text={previewOf(item.change)} maxLength={200} />
      </span>
      <span class="feed-extra truncate muted small">
        {item.receivedAt && `Received ${clock.format(item.receivedAt)}`}
        {!item.receivedAt &&
          (item.change.time ? <ChangeTime time={item.change.time} /> : "earlier")}
      </span>
    </div>
  );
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
        rows={items}
        rowHeight={ROW_HEIGHT}
        renderRow={renderRow}
        reveal={index < 0 ? undefined : { key: selected!.id, index }}
        attributes={{ role: "listbox", "aria-label": "Changes", onKeyDown }}
      />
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
