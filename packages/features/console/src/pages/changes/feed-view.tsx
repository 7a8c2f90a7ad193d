/** Lists recent changes, and follows new ones. */

import { Eraser, Pause, Play, Radio } from "lucide";
import { useMemo, useState } from "preact/hooks";
import { useAction } from "../../api/hooks.ts";
import type { Change } from "../../api/types.ts";
import { useCommands } from "../../navigation/commands.ts";
import { route, setParams } from "../../navigation/router.ts";
import { formatCount, formatNumber } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { SearchField } from "../../ui/fields.tsx";
import { PageHeader } from "../../ui/layout.tsx";
import { EmptyState, ErrorState, Notice } from "../../ui/states.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { ChangeDetail } from "./change-detail.tsx";
import { PrefixField, ViewTabs } from "./controls.tsx";
import { FeedList } from "./feed-list.tsx";
import { filterRevisions, MAX_REVISION_CHANGES } from "./revisions.ts";
import { useFeed } from "./use-feed.ts";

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

export function FeedView() {
  const { prefix = "", filter = "" } = route.value.params;
  const type = TYPES.find(({ id }) => id === route.value.params["type"])?.id ?? "all";
  const [isPaused, setPaused] = useState(false);
  const [selected, setSelected] = useState<Change | null>(null);
  const feed = useFeed(prefix, isPaused);
  const older = useAction(feed.loadOlder);
  const revisions = useMemo(() => {
    const needle = filter.toLowerCase();
    const matches = (change: Change) =>
      [change.key, change.type === "put" ? change.value : undefined].some((text) =>
        text?.toLowerCase().includes(needle),
      );
    return filterRevisions(
      feed.revisions,
      (change) => (type === "all" || change.type === type) && matches(change),
    );
  }, [feed.revisions, filter, type]);
  const count = revisions.reduce((sum, { changes }) => sum + changes.length, 0);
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
        <span class="muted small">{formatCount(count, "change")}</span>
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
          {count > 0 && (
            <FeedList revisions={revisions} selected={selected} onSelect={setSelected} />
          )}
          {count === 0 && (
            <EmptyState
              icon={Radio}
              title={
                feed.revisions.length > 0 ? "No change matches the filter" : "Waiting for changes"
              }
            >
              Changes appear here as soon as they are committed.
            </EmptyState>
          )}
          {feed.revisions.some(({ isPartial }) => isPartial) && (
            <p class="feed-note muted small">
              The list and its filter cover only {formatNumber(MAX_REVISION_CHANGES)} keys of a
              revision. Enter a longer prefix to see the others.
            </p>
          )}
        </div>
        {selected && (
          <ChangeDetail change={selected} prefix={prefix} onClose={() => setSelected(null)} />
        )}
      </div>
    </>
  );
}
