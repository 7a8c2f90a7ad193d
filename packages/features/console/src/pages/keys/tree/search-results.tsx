import { FileText, X } from "lucide";
import { navigate, route } from "../../../navigation/router.ts";
import { formatBytes, formatCount, formatNumber } from "../../../text/format.ts";
import { Button } from "../../../ui/button.tsx";
import { Icon } from "../../../ui/icon.tsx";
import { Meter } from "../../../ui/layout.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { ErrorState } from "../../../ui/states.tsx";
import { indexAfterKey, VirtualList } from "../../../ui/virtual-list.tsx";
import { SEARCH_KEYS, SEARCH_MATCHES, SEARCH_VALUE_BYTES } from "../data/limits.ts";
import { keysHref, viewedRevision } from "../data/location.ts";
import { storeRevision, writtenRevision } from "../data/store.ts";
import { useScan } from "../data/use-scan.ts";
import { NO_SEARCH } from "./path-box.tsx";
import { ROW_HEIGHT } from "./tree-view.tsx";

/** Searches for a substring, ignoring case. */
export function SearchResults({ search }: { search: string }) {
  const { key: selected, values, under } = route.value.params;
  const revision = viewedRevision();
  const inValues = values === "true";
  const needle = search.toLowerCase();
  const matches = (text = "") => text.toLowerCase().includes(needle);
  const scan = useScan(
    {
      query: { prefix: under, revision, values: inValues, maxValueBytes: SEARCH_VALUE_BYTES },
      maxKeys: SEARCH_KEYS,
      version: revision ?? storeRevision.value,
      create: () => ({ keys: [] as string[], skippedValues: 0 }),
      add(result, entries) {
        const fullPages = () => Math.floor(result.keys.length / SEARCH_MATCHES);
        const before = fullPages();
        const found = entries.filter(({ key, value }) => matches(key) || matches(value));
        result.keys = [...result.keys, ...found.map(({ key }) => key)];
        if (inValues)
          result.skippedValues += entries.filter(({ value }) => value === undefined).length;
        return fullPages() > before;
      },
    },
    [search, inValues, under, revision, writtenRevision.value],
  );
  const { keys, skippedValues } = scan.result;
  const selectedIndex = keys.indexOf(selected ?? "");
  const onKeyDown = (event: KeyboardEvent) => {
    const next = indexAfterKey(event.key, selectedIndex, keys.length);
    if (next === undefined) return;
    event.preventDefault();
    navigate(keysHref({ key: keys[next] }), { replace: true });
  };
  const renderRow = (key: string) => (
    <a
      key={key}
      class="tree-row"
      role="option"
      tabIndex={-1}
      aria-selected={key === selected}
      href={keysHref({ key })}
    >
      <Icon icon={FileText} />
      <span class="grow truncate">
        <Highlighted text={key} needle={needle} />
      </span>
    </a>
  );
  const progress = scan.state === "done" ? "" : `${formatNumber(scan.scanned)} of `;
  const close = () => navigate(keysHref({ ...NO_SEARCH, key: selected }));
  return (
    <>
      <div class="search-status">
        <div class="row">
          <div class="grow" role="status">
            <strong>{formatCount(keys.length, "match", "matches")}</strong>
            <span class="muted">{` in ${progress}${formatCount(scan.total, "key")}`}</span>
          </div>
          {scan.state === "running" && (
            <Button isSmall onClick={scan.pause}>
              Stop
            </Button>
          )}
          {scan.state === "paused" && (
            <Button isSmall onClick={() => scan.resume(SEARCH_KEYS)}>
              Continue
            </Button>
          )}
          <Button isSmall variant="ghost" icon={X} label="Close search" onClick={close} />
        </div>
        {scan.state !== "done" && <Meter fraction={scan.scanned / (scan.total || 1)} />}
        {skippedValues > 0 && (
          <p class="muted small">
            Skipped {formatCount(skippedValues, "value")} over {formatBytes(SEARCH_VALUE_BYTES)}.
          </p>
        )}
      </div>
      <ErrorState error={scan.error} />
      {keys.length > 0 && (
        <VirtualList
          rows={keys}
          rowHeight={ROW_HEIGHT}
          renderRow={renderRow}
          reveal={selectedIndex < 0 ? undefined : { key: selected!, index: selectedIndex }}
          attributes={{ role: "listbox", "aria-label": "Matches", onKeyDown }}
        />
      )}
      {keys.length === 0 && scan.state === "done" && (
        <p class="pane-message muted">
          No {inValues ? "key or value" : "key name"} contains “<SafeText text={search} />
          ”.
        </p>
      )}
    </>
  );
}

function Highlighted({ text, needle }: { text: string; needle: string }) {
  const lower = text.toLowerCase();
  const at = lower.length === text.length ? lower.indexOf(needle) : -1;
  if (at < 0) return <SafeText text={text} maxLength={200} />;
  // Keeps the match in view in a narrow pane.
  const lead = [...text.slice(0, at)];
  return (
    <>
      <SafeText text={lead.length > 26 ? `…${lead.slice(-24).join("")}` : lead.join("")} isPart />
      <mark>
        <SafeText text={text.slice(at, at + needle.length)} isPart />
      </mark>
      <SafeText text={text.slice(at + needle.length)} maxLength={200} isPart />
    </>
  );
}
