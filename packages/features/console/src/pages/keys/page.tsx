import "./keys.css";
import "./value/value.css";
import {
  ArchiveRestore,
  ChartBar,
  FolderTree,
  History,
  Plus,
  SeparatorVertical,
  Upload,
} from "lucide";
import { useState } from "preact/hooks";
import { get } from "../../api/client.ts";
import { useResource } from "../../api/hooks.ts";
import { canWriteAny, me, readScope } from "../../api/session.ts";
import { isStale } from "../../api/staleness.ts";
import { useCommands } from "../../navigation/commands.ts";
import { href, navigate, route, setParams } from "../../navigation/router.ts";
import { formatCount } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { defineDialog, FormDialog } from "../../ui/dialogs/index.ts";
import { TextField } from "../../ui/fields.tsx";
import { Card, PageHeader } from "../../ui/layout.tsx";
import { Menu } from "../../ui/menu.tsx";
import { writePreference } from "../../ui/preferences.ts";
import { EmptyState } from "../../ui/states.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { POLL_INTERVAL_MS, UNCHANGED_REFRESH_MS } from "./data/limits.ts";
import {
  ancestorsOf,
  delimiter,
  keysHref,
  preferredDelimiter,
  viewedRevision,
} from "./data/location.ts";
import { list, storeRevision, writtenRevision } from "./data/store.ts";
import { KeyDetail } from "./detail/key-detail.tsx";
import { PrefixDetail } from "./detail/prefix-detail.tsx";
import { createKey } from "./edit/create-key.tsx";
import { importKeys } from "./edit/import-export.tsx";
import { RevisionBar } from "./revision-bar.tsx";
import { PathBox } from "./tree/path-box.tsx";
import { SearchResults } from "./tree/search-results.tsx";
import { TreeView } from "./tree/tree-view.tsx";
import { V2Keys, type V2Listing } from "./v2-keys.tsx";

const STORES = [
  { id: "v3", title: "v3 keys" },
  { id: "v2", title: "v2 keys" },
] as const;

/**
 * Polls instead of watching. A watch holds a connection open, and a browser allows only six
 * connections per origin across all tabs.
 */
async function pollStore(signal: AbortSignal) {
  const { revision, count } = await list({ limit: 1, values: false, count: true }, signal);
  storeRevision.value = revision;
  return { revision, count: count! };
}

/** Rejects if the v2 API is disabled or has separate v2 users. The v2 tab is then hidden. */
async function hasV2Keys(signal: AbortSignal): Promise<boolean> {
  return me().isRoot && (await get<V2Listing>("v2-keys", { limit: 1 }, signal)).children.length > 0;
}

export function Page() {
  const { key, prefix, search, v2 } = route.value.params;
  const revision = viewedRevision();
  const { data: summary } = useResource(pollStore, [readScope()], { refreshMs: POLL_INTERVAL_MS });
  const { data: hasV2 } = useResource(hasV2Keys, [readScope()], {
    refreshMs: UNCHANGED_REFRESH_MS,
  });
  const isV3 = v2 === undefined;
  const canCreate = isV3 && revision === undefined && canWriteAny();
  const folder = prefix ?? ancestorsOf(key ?? "", delimiter()).at(-1) ?? "";
  const create = () => createKey(folder);
  const browsePast = () => setParams({ revision: storeRevision.value });
  const canBrowsePast = isV3 && revision === undefined && summary !== undefined;
  const menu = [
    canCreate && { title: "Import keys", icon: Upload, run: () => importKeys(folder) },
    isV3 && {
      title: "Show space by prefix",
      icon: ChartBar,
      run: () => navigate(keysHref({ prefix: "" })),
    },
    isV3 && {
      title: "Show recently deleted keys",
      icon: ArchiveRestore,
      run: () => navigate(href("changes", { tab: "deleted" })),
    },
    isV3 && {
      title: "Change the delimiter",
      icon: SeparatorVertical,
      run: () => changeDelimiter(),
    },
  ];
  useCommands([
    canCreate && { title: "New key", icon: Plus, shortcut: "n", run: create },
    canBrowsePast && { title: "Browse an earlier revision", icon: History, run: browsePast },
    ...menu,
  ]);
  const isEmpty =
    summary?.count === 0 && summary.revision >= writtenRevision.value && !revision && !key;
  const status = summary
    ? `${formatCount(summary.count, "key")} at revision ${summary.revision}`
    : "\u00a0";
  const actions = (
    <>
      {isStale.value && (
        <Badge tone="warning" hasDot>
          Stale
        </Badge>
      )}
      {canBrowsePast && (
        <Button icon={History} label="Browse an earlier revision" onClick={browsePast}>
          <span class="wide-only">Earlier revision</span>
        </Button>
      )}
      {canCreate && (
        <Button variant="primary" icon={Plus} label="New key" onClick={create}>
          <span class="wide-only">New key</span>
        </Button>
      )}
      <Menu label="More actions" items={menu} />
    </>
  );
  return (
    <>
      <PageHeader
        title="Keys"
        description={revision ? `As they were at revision ${revision}` : status}
        actions={actions}
      />
      {(hasV2 || !isV3) && (
        <Tabs
          label="Store"
          tabs={STORES}
          selected={isV3 ? "v3" : "v2"}
          onSelect={(id) => navigate(href("keys", id === "v2" ? { v2: "/" } : {}))}
        />
      )}
      {revision && <RevisionBar revision={revision} />}
      {!isV3 && <V2Keys key={readScope()} path={v2} />}
      {isV3 && isEmpty && <NoKeys />}
      {isV3 && !isEmpty && (
        <div
          key={readScope()}
          class={`split fill-page${key || prefix !== undefined ? " has-selection" : ""}`}
        >
          <div class="split-list">
            <PathBox />
            {search ? <SearchResults search={search} /> : <TreeView poll={summary} />}
          </div>
          <div class="split-detail">
            {key ? (
              <KeyDetail key={`key ${key}`} name={key} />
            ) : (
              <PrefixDetail key={`prefix ${prefix ?? ""}`} prefix={prefix ?? ""} />
            )}
          </div>
        </div>
      )}
    </>
  );
}

function NoKeys() {
  const actions = canWriteAny() && (
    <>
      <Button variant="primary" onClick={() => createKey("")}>
        Create a key
      </Button>
      <Button onClick={() => importKeys("")}>Import a file</Button>
    </>
  );
  return (
    <Card>
      <EmptyState
        icon={FolderTree}
        title={me().isRoot ? "No keys yet" : "No keys that you may read"}
        actions={actions}
      >
        Keys appear here as soon as a client writes them.
        {me().isRoot && !me().readOnly && (
          <pre>curl -X PUT -d hello {new URL("../api/v1/keys/greeting", location.href).href}</pre>
        )}
      </EmptyState>
    </Card>
  );
}

const changeDelimiter = defineDialog({
  id: "change-delimiter",
  render: () => <DelimiterDialog />,
}).open;

function DelimiterDialog() {
  const [text, setText] = useState(delimiter());
  const apply = async () => {
    preferredDelimiter.value = text;
    writePreference("delimiter", text);
    setParams({ delimiter: text === "/" ? undefined : text, prefix: undefined });
  };
  return (
    <FormDialog title="Change the delimiter" submitLabel="Apply" isRead action={apply}>
      <TextField
        label="Delimiter"
        isMono
        value={text}
        onValue={setText}
        hint="The tree groups keys at this text. Leave it empty for a flat list."
      />
    </FormDialog>
  );
}
