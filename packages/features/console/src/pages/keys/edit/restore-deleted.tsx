/** The dialog that undoes one deletion. */

import { isKubernetesValue } from "@kvorum/key-formats/kubernetes";
import { useRef, useState } from "preact/hooks";
import { useResource } from "../../../api/hooks.ts";
import { canWrite } from "../../../api/session.ts";
import { formatCount } from "../../../text/format.ts";
import { Button } from "../../../ui/button.tsx";
import { FormDialog, openDialog } from "../../../ui/dialog.tsx";
import { Checkbox } from "../../../ui/fields.tsx";
import { Meter } from "../../../ui/layout.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { Loaded, Notice } from "../../../ui/states.tsx";
import { toast } from "../../../ui/toast.tsx";
import { type DeletedKeys, listDeletions, readDeleted, undoDeletion } from "../data/deletions.ts";
import { BATCH_ITEMS } from "../data/limits.ts";
import type { FullEntry } from "../data/store.ts";
import { ValueDiff } from "../value/value-diff.tsx";
import { KeyPreview } from "./key-preview.tsx";
import { useKubernetesGuard } from "./kubernetes-guard.tsx";
import { PREVIEW_ROWS } from "./plan-dialog.tsx";

export function restoreDeleted(deleted: DeletedKeys): void {
  openDialog(<RestoreDialog deleted={deleted} />);
}

const isKubernetes = ({ key, value }: FullEntry) => isKubernetesValue(key, value);

async function readPreview(deleted: DeletedKeys, signal: AbortSignal) {
  const { entries, cursor } = await readDeleted(deleted, { limit: PREVIEW_ROWS }, signal);
  if (cursor === null) return { entries, count: entries.length };
  const query = { prefix: deleted.prefix, before: deleted.deletedAt + 1, limit: 1 };
  const { deletions } = await listDeletions(query, signal);
  return { entries, count: deletions[0]?.count ?? entries.length };
}

function RestoreDialog({ deleted }: { deleted: DeletedKeys }) {
  const [attempt, setAttempt] = useState(0);
  const preview = useResource((signal) => readPreview(deleted, signal), [attempt]);
  const { entries = [], count = 0 } = preview.data ?? {};
  const [restoresExpired, setRestoresExpired] = useState(false);
  // Keys beyond the preview are seen only while they are being restored.
  const [hasLaterKubernetes, setLaterKubernetes] = useState(false);
  const hasKubernetes = hasLaterKubernetes || entries.some(isKubernetes);
  const guard = useKubernetesGuard(hasKubernetes);
  const denied = entries.find(({ key }) => !canWrite(key));
  const [progress, setProgress] = useState<number | null>(null);
  const isStopping = useRef(false);
  const onPage = (page: readonly FullEntry[]) => {
    if (hasKubernetes || !page.some(isKubernetes)) return;
    setLaterKubernetes(true);
    throw new Error("The remaining keys include Kubernetes objects. Confirm to continue.");
  };
  const restore = async () => {
    let restored = 0;
    const onRestored = (more: number) => {
      restored += more;
      setProgress(restored / count);
      if (isStopping.current && restored < count) throw new Error("Stopped.");
    };
    isStopping.current = false;
    setProgress(0);
    try {
      const skipped = await undoDeletion(deleted, { restoresExpired, onPage, onRestored });
      if (skipped > 0)
        throw new Error(`Skipped ${formatCount(skipped, "key")} with an expired lease.`);
    } catch (error) {
      setAttempt(attempt + 1);
      throw error;
    } finally {
      setProgress(null);
      if (restored > 0) toast(`Restored ${formatCount(restored, "key")}`);
    }
  };
  const stop = () => {
    isStopping.current = true;
  };
  return (
    <FormDialog
      title={`Undo the deletion at revision ${deleted.deletedAt}`}
      isWide
      submitLabel="Restore"
      canSubmit={count > 0 && denied === undefined && guard.isSatisfied}
      action={restore}
    >
      <Loaded resource={preview}>
        {() =>
          count === 0 ? (
            <Notice tone="neutral">These keys have been written again since the deletion.</Notice>
          ) : (
            <>
              <p class="muted">
                Restores {formatCount(count, "key")}. No existing key is overwritten.
              </p>
              <KeyPreview entries={entries} count={count} />
              {count === 1 && (
                <ValueDiff name={entries[0]!.key} before={undefined} after={entries[0]!.value} />
              )}
            </>
          )
        }
      </Loaded>
      {(count > entries.length || entries.some(({ lease }) => lease !== null)) && (
        <Checkbox
          label="Restore keys with an expired lease as permanent keys"
          value={restoresExpired}
          onValue={setRestoresExpired}
        />
      )}
      {denied && (
        <Notice
          tone="warning"
          title={<SafeText text={`You have no permission to write ${denied.key}`} />}
        />
      )}
      {guard.fields}
      {progress !== null && count > BATCH_ITEMS && (
        <div class="row">
          <span class="grow">
            <Meter fraction={progress} />
          </span>
          <Button isSmall onClick={stop}>
            Stop
          </Button>
        </div>
      )}
    </FormDialog>
  );
}
