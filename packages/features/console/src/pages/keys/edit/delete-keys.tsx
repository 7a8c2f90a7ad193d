import { call } from "../../../api/client.ts";
import { useResource } from "../../../api/hooks.ts";
import { isProblem } from "../../../api/problem.ts";
import { navigate } from "../../../navigation/router.ts";
import { formatCount, formatNumber } from "../../../text/format.ts";
import { FormDialog, openDialog } from "../../../ui/dialog.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { Loaded, Notice } from "../../../ui/states.tsx";
import { toast } from "../../../ui/toast.tsx";
import { BULK_KEYS } from "../data/limits.ts";
import { keysHref } from "../data/location.ts";
import { deleteStep } from "../data/plans.ts";
import { list, noteWrite } from "../data/store.ts";
import { readKeys } from "../data/transactions.ts";
import { isKubernetesValue, KUBERNETES_PREFIX } from "../value/kubernetes.ts";
import { KUBERNETES_READ_ONLY, openPlanDialog, PREVIEW_ROWS } from "./plan-dialog.tsx";
import { restorePrefix } from "./restore.tsx";

export function deleteKey(key: string): void {
  openPlanDialog({
    title: "Delete key",
    submitLabel: "Delete",
    plan: async (signal) => ({
      steps: [...(await readKeys([key], signal)).values()].map(deleteStep),
    }),
  });
}

/**
 * Opens a dialog that deletes a prefix. One transaction deletes any number of keys, so the dialog
 * reads only a sample of the keys.
 */
export function deletePrefix(prefix: string): void {
  openDialog((close) => <DeletePrefixDialog prefix={prefix} onClose={close} />);
}

async function readSample(prefix: string, signal: AbortSignal) {
  const page = await list({ prefix, limit: PREVIEW_ROWS, count: true }, signal);
  const registry = KUBERNETES_PREFIX.startsWith(prefix)
    ? await list({ prefix: KUBERNETES_PREFIX, limit: PREVIEW_ROWS }, signal)
    : page;
  const hasKubernetes = [...page.entries, ...registry.entries].some(({ key, value }) =>
    isKubernetesValue(key, value!),
  );
  return { ...page, count: page.count!, hasKubernetes };
}

function DeletePrefixDialog({ prefix, onClose }: { prefix: string; onClose(): void }) {
  const sample = useResource((signal) => readSample(prefix, signal), []);
  const { count = 0, hasKubernetes = false, revision: unchangedSince } = sample.data ?? {};
  const canUndo = count <= BULK_KEYS;
  const remove = async () => {
    try {
      const query = { prefix, unchangedSince };
      const { revision, deleted } = await call<{ revision: number; deleted: number }>(
        "DELETE",
        "range",
        { query },
      );
      noteWrite(revision);
      const action = {
        label: "Undo",
        run: () => restorePrefix(prefix, revision - 1, { keepsNewer: true }),
      };
      toast(
        `Deleted ${formatCount(deleted, "key")} at revision ${revision}`,
        canUndo ? { action } : {},
      );
      navigate(keysHref({}));
    } catch (error) {
      if (!isProblem(error, "PreconditionFailed")) throw error;
      sample.reload();
      throw new Error("A key has changed since the preview. Review the keys again.", {
        cause: error,
      });
    }
  };
  return (
    <FormDialog
      title={<SafeText text={`Delete ${prefix}`} maxLength={200} />}
      isWide
      isDanger
      submitLabel={count === 0 ? "Delete" : `Delete ${formatCount(count, "key")}`}
      canSubmit={count > 0 && !hasKubernetes}
      action={remove}
      onClose={onClose}
    >
      <Loaded resource={sample}>
        {({ entries }) => (
          <>
            <p class="muted">
              {canUndo
                ? "The keys can be restored from the history until it is compacted."
                : `The console can restore at most ${formatNumber(BULK_KEYS)} keys at a time.`}
            </p>
            {/* biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it */}
            <div class="preview" tabIndex={0}>
              {entries.map(({ key }) => (
                <p key={key} class="mono">
                  <SafeText text={key} />
                </p>
              ))}
              {count === 0 && <p class="muted">No key has this prefix.</p>}
              {count > entries.length && (
                <p class="muted">and {formatNumber(count - entries.length)} more</p>
              )}
            </div>
          </>
        )}
      </Loaded>
      {hasKubernetes && <Notice tone="warning" title={KUBERNETES_READ_ONLY} />}
    </FormDialog>
  );
}
