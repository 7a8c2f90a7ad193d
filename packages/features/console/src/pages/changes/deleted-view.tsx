/** Lists the deletions that can still be undone. */

import { ArchiveRestore, RefreshCw, RotateCcw } from "lucide";
import { useState } from "preact/hooks";
import { useResource } from "../../api/hooks.ts";
import { canWrite } from "../../api/session.ts";
import { isStale } from "../../api/staleness.ts";
import { href } from "../../navigation/router.ts";
import { formatNumber } from "../../text/format.ts";
import { Button } from "../../ui/button.tsx";
import { PageHeader } from "../../ui/layout.tsx";
import { scrollToListStart } from "../../ui/list-view.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded } from "../../ui/states.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { type Deletion, listDeletions } from "../keys/data/deletions.ts";
import { writtenRevision } from "../keys/data/store.ts";
import { restoreDeleted } from "../keys/edit/restore.tsx";
import { operationAt } from "../keys/operations/history.ts";
import { moveOf } from "../keys/operations/journal.ts";
import { plainApi } from "../keys/operations/plain-api.ts";
import { journal } from "../keys/operations/stored-journal.ts";
import { ChangeTime } from "../keys/value/change-time.tsx";
import { PrefixField, ViewTabs } from "./controls.tsx";

const PAGE_DELETIONS = 50;
const SHOWN_KEYS = 3;
const REFRESH_MS = 10_000;

/** Without a leader, an operation cannot be found in the history. */
const moves = { ...journal, read: () => (isStale.peek() ? [] : journal.read().filter(moveOf)) };

/** The keys of a rename still exist under their new names, so its deletions are omitted. */
async function listWithoutMoves(prefix: string, start: number | undefined, signal: AbortSignal) {
  const deletions: Deletion[] = [];
  let moved = new Set<number>();
  for (let before = start; ;) {
    const page = await listDeletions({ prefix, limit: PAGE_DELETIONS, before }, signal);
    for (const deletion of page.deletions) {
      const { revision, keys } = deletion;
      if (moved.has(revision)) continue;
      const operation = await operationAt(plainApi(signal), moves, revision, keys[0] ?? "");
      if (operation === undefined) deletions.push(deletion);
      else moved = moved.union(new Set(operation.transactions));
    }
    const isFull =
      deletions.length >= PAGE_DELETIONS ||
      !page.deletions.some(({ revision }) => moved.has(revision));
    if (isFull || page.before === null) return { ...page, deletions };
    before = page.before;
  }
}

export function DeletedView({ prefix }: { prefix: string }) {
  // The start of each page that the user has opened. One page is shown at a time.
  const [pages, setPages] = useState<readonly number[]>([]);
  const page = useResource(
    (signal) => listWithoutMoves(prefix, pages.at(-1), signal),
    [pages, writtenRevision.value],
    { refreshMs: REFRESH_MS },
  );
  const show = (next: readonly number[]) => (event: Event) => {
    scrollToListStart(event.currentTarget as Element);
    setPages(next);
  };
  return (
    <>
      <PageHeader
        title="Changes"
        description="Deleted keys can be restored until their history is compacted."
        actions={<Button icon={RefreshCw} label="Refresh" onClick={page.reload} />}
      />
      <ViewTabs selected="deleted" />
      <div class="row feed-filters">
        <PrefixField prefix={prefix} />
      </div>
      <Loaded resource={page}>
        {({ deletions, before, compactedAt }) => (
          <>
            <Table
              label="Deletions"
              isStacked
              rows={deletions}
              rowKey={({ revision }) => revision}
              columns={columnsFor(
                prefix,
                deletions.some(({ time }) => time),
              )}
              empty={<EmptyState icon={ArchiveRestore} title="No deleted keys to restore" />}
            />
            <div class="row">
              {pages.length > 0 && <Button onClick={show(pages.slice(0, -1))}>Newer</Button>}
              {before !== null && <Button onClick={show([...pages, before])}>Older</Button>}
              {before === null && compactedAt > 0 && (
                <p class="muted small">History before revision {compactedAt} has been compacted.</p>
              )}
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}

function columnsFor(prefix: string, hasTimes: boolean): Column<Deletion>[] {
  const restore = ({ revision, keys }: Deletion) =>
    keys.every(canWrite) && (
      <Button
        isSmall
        icon={RotateCcw}
        onClick={() => restoreDeleted({ prefix, deletedAt: revision })}
      >
        Restore
      </Button>
    );
  return [
    { header: "Revision", cell: ({ revision }) => revision },
    ...(hasTimes
      ? [{ header: "Deleted", cell: ({ time }: Deletion) => <ChangeTime time={time} /> }]
      : []),
    { header: "Keys", cell: (deletion) => <DeletedKeys {...deletion} /> },
    { header: "Actions", isActions: true, cell: restore },
  ];
}

function DeletedKeys({ keys, count }: Deletion) {
  return (
    <div class="deleted-keys">
      {keys.slice(0, SHOWN_KEYS).map((key) => (
        <a key={key} class="mono" href={href("keys", { key, tab: "history" })}>
          <SafeText text={key} maxLength={200} />
        </a>
      ))}
      {count > SHOWN_KEYS && <span class="muted">and {formatNumber(count - SHOWN_KEYS)} more</span>}
    </div>
  );
}
