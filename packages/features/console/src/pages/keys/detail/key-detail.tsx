import { toBytes } from "@kvorum/key-formats/bytes";
import { bareValue, splitHeader } from "@kvorum/key-formats/consul";
import { isKubernetesValue } from "@kvorum/key-formats/kubernetes";
import {
  CopyPlus,
  Download,
  FileX,
  History,
  Pencil,
  RotateCcw,
  ShieldCheck,
  TextCursorInput,
  Timer,
  Trash2,
} from "lucide";
import { canWrite, canWriteAny, me } from "../../../api/session.ts";
import { useCommands } from "../../../navigation/commands.ts";
import { href, navigate, route, setParams } from "../../../navigation/router.ts";
import { formatBytes, formatDuration } from "../../../text/format.ts";
import { formatTime } from "../../../text/time.ts";
import { Badge } from "../../../ui/badge.tsx";
import { Button } from "../../../ui/button.tsx";
import { Facts } from "../../../ui/layout.tsx";
import { Menu } from "../../../ui/menu.tsx";
import { EmptyState, Loaded } from "../../../ui/states.tsx";
import { Tabs } from "../../../ui/tabs.tsx";
import { download } from "../../../ui/transfer.ts";
import { viewedRevision } from "../data/location.ts";
import { type FullEntry, readKey, sizeOf, useLiveResource } from "../data/store.ts";
import { changeLease } from "../edit/change-lease.tsx";
import { copyKeys } from "../edit/copy-keys.tsx";
import { createKey } from "../edit/create-key.tsx";
import { deleteKey } from "../edit/delete-keys.tsx";
import { DraftEditor } from "../edit/draft-editor.tsx";
import { drafts, setDraft } from "../edit/drafts.ts";
import { fileNameOf } from "../edit/import-export.tsx";
import { restoreKey } from "../edit/restore.tsx";
import { ChangeTime } from "../value/change-time.tsx";
import { detectFormat } from "../value/formats.ts";
import { inputOf } from "../value/value-input.tsx";
import { DetailHeader } from "./detail-header.tsx";
import { HistoryPanel } from "./history-panel.tsx";
import { ValuePanel } from "./value-panel.tsx";

const TABS = [
  { id: "value", title: "Value" },
  { id: "history", title: "History" },
] as const;

const showTab = (tab: string) =>
  setParams({ tab: tab === "value" ? undefined : tab, from: undefined, to: undefined });

export function KeyDetail({ name: key }: { name: string }) {
  const revision = viewedRevision();
  const resource = useLiveResource((signal) => readKey(key, revision, signal), [revision]);
  const entry = resource.data;
  const tab = route.value.params["tab"] === "history" ? "history" : "value";
  const draft = revision === undefined ? drafts.value.get(key) : undefined;
  const isKubernetes = Boolean(entry && isKubernetesValue(key, entry.value));
  const isWritable = canWrite(key);
  const isPresent = Boolean(entry) && revision === undefined;
  const canEdit = isPresent && isWritable && draft === undefined;
  const value = entry ? bareValue(entry) : "";
  const edit = () => {
    setDraft(key, { base: entry!, input: inputOf(value, detectFormat(key, value)) });
    showTab("value");
  };
  const copy = (isMove: boolean) => () => copyKeys({ kind: "key", source: key, isMove });
  const actions = [
    Boolean(entry) && {
      title: "Download the value",
      icon: Download,
      run: () => download(fileNameOf(key), [toBytes(value)]),
    },
    isPresent &&
      canWriteAny() && { title: "Copy to another key", icon: CopyPlus, run: copy(false) },
    me().authEnabled &&
      me().isRoot && {
        title: "Check who has access",
        icon: ShieldCheck,
        run: () => navigate(href("access", { tab: "check", key })),
      },
    canEdit && { title: "Change lease", icon: Timer, run: () => changeLease(key) },
    canEdit && { title: "Rename key", icon: TextCursorInput, run: copy(true) },
    canEdit && { title: "Delete key", icon: Trash2, isDanger: true, run: () => deleteKey(key) },
  ];
  useCommands([
    canEdit && { title: "Edit the value", icon: Pencil, shortcut: "e", run: edit },
    {
      title: "Show the key's history",
      icon: History,
      shortcut: "h",
      run: () => showTab("history"),
    },
    ...actions,
  ]);
  const missing = (
    <EmptyState
      icon={FileX}
      title={
        revision ? `This key did not exist at revision ${revision}` : "This key does not exist"
      }
      actions={
        <>
          <Button onClick={() => showTab("history")}>Show its history</Button>
          {isWritable && !revision && <Button onClick={() => createKey(key)}>Create it</Button>}
        </>
      }
    >
      A deleted key can be restored until its history is compacted.
    </EmptyState>
  );
  const content = (current: FullEntry | null) => {
    if (tab === "history") return <HistoryPanel name={key} canRestore={isWritable} />;
    if (draft !== undefined) return <DraftEditor draft={draft} current={current} />;
    return current === null ? missing : <ValuePanel entry={{ ...current, value }} />;
  };
  return (
    <>
      <DetailHeader path={key}>
        {isKubernetes && <Badge tone="accent">Kubernetes</Badge>}
        {isPresent && !isWritable && <Badge>Read-only</Badge>}
        {canEdit && (
          <Button icon={Pencil} onClick={edit}>
            Edit
          </Button>
        )}
        {entry && revision && isWritable && (
          <Button icon={RotateCcw} onClick={() => restoreKey(key, entry.revision)}>
            Restore
          </Button>
        )}
        <Menu label="Key actions" items={actions} />
      </DetailHeader>
      <Loaded resource={resource}>
        {(current) => (
          <>
            {current && <EntryFacts entry={current} />}
            <Tabs label="Key" tabs={TABS} selected={tab} onSelect={showTab} />
            {content(current)}
          </>
        )}
      </Loaded>
    </>
  );
}

function EntryFacts({ entry }: { entry: FullEntry }) {
  const { revision, createRevision, version, lease, ttl, time, createTime } = entry;
  const { flags, session } = splitHeader(entry.key, entry.value);
  const remaining = ttl ? `, ${formatDuration(1000 * ttl)} left` : "";
  return (
    <Facts
      items={[
        time !== undefined && ["Changed", <ChangeTime key="time" time={time} />],
        ["Revision", revision],
        [
          "Created",
          <span key="created" title={createTime && formatTime(createTime)}>
            {createRevision}
          </span>,
        ],
        ["Version", version],
        ["Size", formatBytes(sizeOf(entry))],
        [
          "Lease",
          lease === null ? (
            "None"
          ) : (
            <span key="lease">
              <a href={href("leases", { lease })}>{lease}</a>
              {remaining}
            </span>
          ),
        ],
        flags !== "0" && ["Consul flags", flags],
        session !== "" && [
          "Locked by session",
          <a key="session" href={href("leases", { tab: "locks" })}>
            {session}
          </a>,
        ],
      ]}
    />
  );
}
