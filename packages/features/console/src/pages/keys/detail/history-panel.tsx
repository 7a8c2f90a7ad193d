/** Shows the stored revisions of a key, and the diff between any two revisions. */

import { FolderClock, History, RotateCcw } from "lucide";
import { useState } from "preact/hooks";
import { useOnce } from "../../../api/hooks.ts";
import type { Change } from "../../../api/types.ts";
import { setParams } from "../../../navigation/router.ts";
import { formatBytes } from "../../../text/format.ts";
import { Button } from "../../../ui/button.tsx";
import { Icon } from "../../../ui/icon.tsx";
import { EmptyState, Loaded } from "../../../ui/states.tsx";
import { keysHref, revisionParam } from "../data/location.ts";
import { contentOf, readHistory, sizeOf, useLiveResource } from "../data/store.ts";
import { restoreKey } from "../edit/restore.tsx";
import { ChangeBadge } from "../value/change-badge.tsx";
import { ChangeOrigin, ChangeTime } from "../value/change-time.tsx";
import { ValueDiff } from "../value/value-diff.tsx";

const PAGE_CHANGES = 100;

export function HistoryPanel({ name, canRestore }: { name: string; canRestore: boolean }) {
  // The start of each page that the user has opened. One page is shown at a time.
  const [pages, setPages] = useState<readonly number[]>([]);
  const query = { values: false, limit: PAGE_CHANGES, before: pages.at(-1) };
  const history = useLiveResource((signal) => readHistory(name, query, signal), [pages]);
  return (
    <Loaded resource={history}>
      {({ changes, before, compactedAt }) => {
        const horizon =
          compactedAt > 0 && `History before revision ${compactedAt} has been compacted.`;
        if (changes.length === 0)
          return (
            <EmptyState icon={History} title="No stored history">
              {horizon}
            </EmptyState>
          );
        const to = revisionParam("to") ?? changes[0]!.revision;
        return (
          <div class="history">
            <nav class="history-list" aria-label="Revisions">
              {pages.length > 0 && (
                <Button isSmall onClick={() => setPages(pages.slice(0, -1))}>
                  Newer
                </Button>
              )}
              {changes.map((change) => (
                <button
                  key={change.revision}
                  type="button"
                  class="history-item"
                  aria-current={change.revision === to}
                  onClick={() => setParams({ to: change.revision })}
                >
                  <strong class="grow">{change.revision}</strong>
                  {change.type === "put" && (
                    <span class="muted small">{formatBytes(sizeOf(change))}</span>
                  )}
                  <ChangeBadge change={change} />
                  {change.time && (
                    <span class="history-time muted small">
                      <ChangeTime time={change.time} />
                    </span>
                  )}
                </button>
              ))}
              {before === null ? (
                horizon && <p class="muted small">{horizon}</p>
              ) : (
                <Button isSmall onClick={() => setPages([...pages, before])}>
                  Older
                </Button>
              )}
            </nav>
            <Comparison
              name={name}
              to={to}
              changes={changes}
              latest={pages.length === 0 ? changes[0]!.revision : undefined}
              compactedAt={compactedAt}
              canRestore={canRestore}
            />
          </div>
        );
      }}
    </Loaded>
  );
}

function Comparison(props: {
  name: string;
  to: number;
  changes: readonly Change[];
  latest: number | undefined;
  compactedAt: number;
  canRestore: boolean;
}) {
  const { name, to } = props;
  const from = revisionParam("from");
  // Read the values from the key's history. Unlike a read at a revision, the history also includes
  // the version that a compaction retained.
  const pair = useOnce(
    async (signal) => {
      const read = async (revision: number, limit: number) =>
        (await readHistory(name, { before: revision + 1, limit }, signal)).changes;
      const [after, previous] = await read(to, 2);
      const before = from === undefined ? previous : (await read(from, 1))[0];
      if (!after || (from && !before))
        throw new Error("This revision is not in the stored history.");
      return { before, after };
    },
    [from, to],
  );
  const { before, after } = pair.data ?? {};
  // Restoring the current value or a deletion is not useful, so offer the other side of the
  // comparison instead.
  const restorable = [after, before].find(
    (change) => change?.type === "put" && change.revision !== props.latest,
  );
  const revisions = new Set([
    ...props.changes.map(({ revision }) => revision),
    ...(from ? [from] : []),
  ]);
  return (
    <div class="stack history-diff">
      <div class="row">
        <label class="row muted">
          Compare with
          <select
            class="input"
            value={from ?? ""}
            onChange={(event) => setParams({ from: event.currentTarget.value || undefined })}
          >
            <option value="">Previous</option>
            {[...revisions].map((revision) => (
              <option key={revision} value={revision}>
                Revision {revision}
              </option>
            ))}
          </select>
        </label>
        <span class="grow" />
        {to > props.compactedAt && (
          <a
            class="button icon-only"
            title="Browse the keys before this change"
            href={keysHref({ key: name, revision: to - 1 })}
          >
            <Icon icon={FolderClock} />
          </a>
        )}
        {props.canRestore && restorable && (
          <Button icon={RotateCcw} onClick={() => restoreKey(name, restorable.revision)}>
            Restore {restorable.revision}
          </Button>
        )}
      </div>
      {after && <ChangeOrigin change={after} />}
      <Loaded resource={pair}>
        {() => <ValueDiff name={name} before={contentOf(before)} after={contentOf(after)} />}
      </Loaded>
    </div>
  );
}
