import { isKubernetesValue, KUBERNETES_PREFIX } from "@kvorum/key-formats/kubernetes";
import { useState } from "preact/hooks";
import type { Attempt } from "../../../api/timeout.ts";
import { navigate } from "../../../navigation/router.ts";
import { formatCount } from "../../../text/format.ts";
import { defineDialog, FormDialog } from "../../../ui/dialogs/index.ts";
import { SafeText } from "../../../ui/safe-text.tsx";
import { PREVIEW_ROWS } from "../data/limits.ts";
import { keysHref } from "../data/location.ts";
import { list } from "../data/store.ts";
import { deleteUnchanged } from "../operations/apply.ts";
import { find, newOperation } from "../operations/journal.ts";
import { plainApi, stored } from "../operations/plain-api.ts";
import { journal } from "../operations/stored-journal.ts";
import { KeyPreview } from "./key-preview.tsx";
import { useKubernetesGuard } from "./kubernetes-guard.tsx";
import { OperationDialog, toastResult } from "./operation-dialog.tsx";
import { SkippedKeys } from "./plan-preview.tsx";

export const deleteKey = defineDialog({
  id: "delete-key",
  render: (source: string) => (
    <OperationDialog
      title="Delete key"
      submitLabel="Delete"
      intent={{ kind: "delete", source, isPrefix: false }}
    />
  ),
}).open;

/** One transaction deletes any number of keys, so the dialog reads only a sample of the keys. */
export const deletePrefix = defineDialog({
  id: "delete-prefix",
  title: "Delete prefix",
  read: readSample,
  // The deletion is conditional on the first sample's revision, and skips the keys that have changed.
  basis: ({ hasKubernetes }) => hasKubernetes,
  render: (prefix, sample) =>
    sample.count === 0 ? (
      "No key has this prefix."
    ) : (
      <DeletePrefixDialog prefix={prefix} sample={sample} />
    ),
}).open;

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

function DeletePrefixDialog(props: {
  prefix: string;
  sample: Awaited<ReturnType<typeof readSample>>;
}) {
  const { prefix, sample } = props;
  const { entries } = sample;
  // A refresh must not extend the deletion to a value that was written after the dialog opened.
  const [revision] = useState(sample.revision);
  const { changed = [], unchanged = [] } = Object.groupBy(entries, (entry) =>
    entry.revision > revision ? "changed" : "unchanged",
  );
  const count = sample.count - changed.length;
  const guard = useKubernetesGuard(sample.hasKubernetes);
  const remove = async ({ signal, progress }: Attempt) => {
    const operation = newOperation(
      { kind: "delete", source: prefix, isPrefix: true },
      revision,
      Date.now(),
    );
    try {
      await deleteUnchanged(plainApi(signal, progress), journal, operation, stored(entries[0]!));
    } finally {
      const recorded = find(journal, operation.id);
      if (recorded && recorded.keys > 0) toastResult(recorded);
    }
    navigate(keysHref({}));
  };
  return (
    <FormDialog
      title={<SafeText text={`Delete ${prefix}`} maxLength={200} />}
      isWide
      isDanger
      submitLabel={`Delete ${formatCount(count, "key")}`}
      canSubmit={count > 0 && guard.isSatisfied}
      action={remove}
    >
      <p class="muted">
        Until the history is compacted, you can restore the keys under Changes, Recently deleted.
      </p>
      <SkippedKeys
        title={`Skipping ${formatCount(changed.length, "key")} that another client has changed.`}
        keys={changed.map(({ key }) => key)}
      />
      {count > 0 && <KeyPreview entries={unchanged} count={count} />}
      {guard.fields}
    </FormDialog>
  );
}
