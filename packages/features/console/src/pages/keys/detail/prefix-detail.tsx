/** A prefix: its actions, and the space that each of its children uses. */

import { byteLength } from "@kvorum/key-formats/bytes";
import {
  CopyPlus,
  Download,
  FileText,
  Folder,
  FolderOpen,
  Plus,
  Radio,
  RotateCcw,
  TextCursorInput,
  Trash2,
} from "lucide";
import { canWriteAny, canWritePrefix } from "../../../api/session.ts";
import { useCommands } from "../../../navigation/commands.ts";
import { href, navigate } from "../../../navigation/router.ts";
import { formatBytes, formatCount, formatNumber } from "../../../text/format.ts";
import { Button } from "../../../ui/button.tsx";
import { Icon } from "../../../ui/icon.tsx";
import { Facts, Meter } from "../../../ui/layout.tsx";
import { Menu } from "../../../ui/menu.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { EmptyState, ErrorState, Loading, Notice } from "../../../ui/states.tsx";
import { Table } from "../../../ui/table.tsx";
import { USAGE_KEYS } from "../data/limits.ts";
import { delimiter, keysHref, viewedRevision } from "../data/location.ts";
import { storeRevision, writtenRevision } from "../data/store.ts";
import { Usage } from "../data/usage.ts";
import { useScan } from "../data/use-scan.ts";
import { copyKeys } from "../edit/copy-keys.tsx";
import { createKey } from "../edit/create-key.tsx";
import { deletePrefix } from "../edit/delete-keys.tsx";
import { exportKeys } from "../edit/import-export.tsx";
import { restorePrefix } from "../edit/restore.tsx";
import { DetailHeader } from "./detail-header.tsx";

export function PrefixDetail({ prefix }: { prefix: string }) {
  const revision = viewedRevision();
  const isEditable = revision === undefined && prefix !== "";
  const canChange = isEditable && canWritePrefix(prefix);
  const copy = (isMove: boolean) => () => copyKeys({ kind: "prefix", source: prefix, isMove });
  const actions = [
    { title: "Export these keys", icon: Download, run: () => exportKeys(prefix, revision) },
    {
      title: "Follow their changes",
      icon: Radio,
      run: () => navigate(href("changes", { prefix })),
    },
    isEditable &&
      canWriteAny() && { title: "Copy to another prefix", icon: CopyPlus, run: copy(false) },
    canChange && { title: "Rename prefix", icon: TextCursorInput, run: copy(true) },
    canChange && {
      title: "Delete prefix",
      icon: Trash2,
      isDanger: true,
      run: () => deletePrefix(prefix),
    },
  ];
  useCommands(actions);
  return (
    <>
      <DetailHeader path={prefix}>
        {canChange && (
          <Button icon={Plus} onClick={() => createKey(prefix)}>
            Add key
          </Button>
        )}
        {revision && canWritePrefix(prefix) && (
          <Button icon={RotateCcw} onClick={() => restorePrefix(prefix, revision)}>
            Restore
          </Button>
        )}
        <Menu label="Prefix actions" items={actions} />
      </DetailHeader>
      <SpaceByPrefix prefix={prefix} revision={revision} />
    </>
  );
}

function SpaceByPrefix({ prefix, revision }: { prefix: string; revision: number | undefined }) {
  const separator = delimiter();
  const scan = useScan(
    {
      query: { prefix, revision, values: false },
      maxKeys: USAGE_KEYS,
      version: revision ?? storeRevision.value,
      create: () => new Usage(prefix, separator),
      add(usage, entries) {
        for (const { key, size } of entries) usage.add(key, byteLength(key) + size!);
        return false;
      },
    },
    [revision, separator, writtenRevision.value],
  );
  const { result: usage, state, scanned, total } = scan;
  const resume = () => scan.resume(Number.POSITIVE_INFINITY);
  if (scanned === 0) {
    if (state === "done") return <EmptyState icon={FolderOpen} title="No key has this prefix" />;
    return state === "running" ? <Loading /> : <ErrorState error={scan.error} onRetry={resume} />;
  }
  const largest = usage.largest();
  return (
    <>
      <Facts
        items={[
          ["Keys", formatNumber(total)],
          [
            "Size of keys and values",
            (state === "done" ? "" : "at least ") + formatBytes(usage.bytes),
          ],
        ]}
      />
      <ErrorState error={scan.error} />
      {state !== "done" && total > USAGE_KEYS && (
        <Notice
          tone="neutral"
          actions={
            <Button isSmall onClick={state === "running" ? scan.pause : resume}>
              {state === "running" ? "Stop" : "Measure all"}
            </Button>
          }
        >
          The sizes cover the first {formatCount(scanned, "key")}.
        </Notice>
      )}
      <h3>Space by prefix</h3>
      <Table
        label="Space by prefix"
        rows={largest}
        rowKey={({ path }) => path}
        columns={[
          {
            header: "Name",
            sortBy: ({ path }) => path,
            cell: ({ kind, path }) => (
              <a class="usage-name" href={keysHref({ [kind]: path })}>
                <Icon icon={kind === "key" ? FileText : Folder} />
                <SafeText text={path.slice(prefix.length) || path} maxLength={200} />
              </a>
            ),
          },
          {
            header: "Keys",
            align: "right",
            sortBy: ({ keys }) => keys,
            cell: ({ keys }) => formatNumber(keys),
          },
          {
            header: "Size",
            align: "right",
            sortBy: ({ bytes }) => bytes,
            cell: ({ bytes }) => formatBytes(bytes),
          },
          {
            header: "Share",
            isSecondary: true,
            cell: ({ bytes }) => (
              <div class="usage-share">
                <Meter fraction={bytes / usage.bytes} />
                <span class="muted small">{Math.round((100 * bytes) / usage.bytes)}%</span>
              </div>
            ),
          },
        ]}
      />
      {usage.children > largest.length && (
        <p class="muted small">
          The {largest.length} largest of {formatNumber(usage.children)} are shown.
        </p>
      )}
    </>
  );
}
