import { isKubernetesValue, KUBERNETES_PREFIX } from "@kvorum/key-formats/kubernetes";
import { call } from "../../../api/client.ts";
import { useResource } from "../../../api/hooks.ts";
import { isProblem } from "../../../api/problem.ts";
import { navigate } from "../../../navigation/router.ts";
import { formatCount } from "../../../text/format.ts";
import { FormDialog, openDialog } from "../../../ui/dialog.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { Loaded } from "../../../ui/states.tsx";
import { toast } from "../../../ui/toast.tsx";
import { keysHref } from "../data/location.ts";
import { deleteStep } from "../data/plans.ts";
import { list, noteWrite } from "../data/store.ts";
import { readKeys } from "../data/transactions.ts";
import { KeyPreview } from "./key-preview.tsx";
import { useKubernetesGuard } from "./kubernetes-guard.tsx";
import { openPlanDialog, PREVIEW_ROWS } from "./plan-dialog.tsx";
import { restoreDeleted } from "./restore-deleted.tsx";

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
  openDialog(<DeletePrefixDialog prefix={prefix} />);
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

function DeletePrefixDialog({ prefix }: { prefix: string }) {
  const sample = useResource((signal) => readSample(prefix, signal), []);
  const { count = 0, hasKubernetes = false, revision: unchangedSince } = sample.data ?? {};
  const guard = useKubernetesGuard(hasKubernetes);
  const remove = async () => {
    try {
      const query = { prefix, unchangedSince };
      const { revision, deleted } = await call<{ revision: number; deleted: number }>(
        "DELETE",
        "range",
        { query },
      );
      noteWrite(revision);
      const action = { label: "Undo", run: () => restoreDeleted({ prefix, deletedAt: revision }) };
      toast(`Deleted ${formatCount(deleted, "key")} at revision ${revision}`, { action });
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
      canSubmit={count > 0 && guard.isSatisfied}
      action={remove}
    >
      <Loaded resource={sample}>
        {({ entries }) => (
          <>
            <p class="muted">
              {count === 0
                ? "No key has this prefix."
                : "Until the history is compacted, you can restore the keys under Changes, Recently deleted."}
            </p>
            {count > 0 && <KeyPreview entries={entries} count={count} />}
          </>
        )}
      </Loaded>
      {guard.fields}
    </FormDialog>
  );
}
