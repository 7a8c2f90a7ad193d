/** Saves an edit with compare-and-set, and resolves conflicts. */

import { toBytes } from "@kvorum/key-formats/bytes";
import { bareValue, keepingLock } from "@kvorum/key-formats/consul";
import { isKubernetesValue } from "@kvorum/key-formats/kubernetes";
import { call } from "../../../api/client.ts";
import { useOnce } from "../../../api/hooks.ts";
import { orNull } from "../../../api/problem.ts";
import type { Attempt } from "../../../api/timeout.ts";
import { Button } from "../../../ui/button.tsx";
import { defineDialog, FormDialog, useClose } from "../../../ui/dialogs/index.ts";
import { SafeText } from "../../../ui/safe-text.tsx";
import { ErrorState, Notice } from "../../../ui/states.tsx";
import { toast } from "../../../ui/toast.tsx";
import { type FullEntry, noteWrite, readKey } from "../data/store.ts";
import type { BrokenSyntax } from "../value/syntax-check.ts";
import { ValueDiff } from "../value/value-diff.tsx";
import { inputOf, valueOfInput } from "../value/value-input.tsx";
import { drafts, finishDraft, setDraft } from "./drafts.ts";
import { useKubernetesGuard } from "./kubernetes-guard.tsx";

interface Edit {
  /** The entry that the edit started from. */
  readonly base: FullEntry;
  readonly value: string;
  /** Receives the revision of the other client's edit. */
  onMerge(revision: number): void;
}

interface Conflict {
  /** The stored entry, or null if the key has been deleted. */
  readonly theirs: FullEntry | null;
}

/** Returns null once the edit is saved, or a conflict if the entry no longer matches `expected`. */
async function compareAndSet(
  { base, value }: Edit,
  expected: FullEntry | null,
  signal?: AbortSignal,
): Promise<Conflict | null> {
  const { key } = base;
  const stored = keepingLock(key, expected?.value, { value });
  const put = call<{ revision: number }>("PUT", "keys", {
    query: { key, lease: expected ? "keep" : undefined },
    headers: expected ? { "If-Match": `"${expected.revision}"` } : { "If-None-Match": "*" },
    body: toBytes(stored),
    signal,
  });
  let revision = (await orNull(put, "PreconditionFailed"))?.revision;
  if (revision === undefined) {
    const theirs = await readKey(key, undefined, signal);
    // The values are equal if an earlier attempt timed out but was applied.
    if (theirs === null || bareValue(theirs) !== value) return { theirs };
    revision = theirs.revision;
  }
  noteWrite(revision);
  const isFinished = finishDraft({
    ...base,
    value: stored,
    revision,
    lease: expected?.lease ?? null,
  });
  toast(
    `Saved at revision ${revision}${isFinished ? "" : ". Your later changes are not saved yet"}`,
  );
  return null;
}

const keyHasChanged = () => new Error("Nothing was saved, because the key has changed.");

/** Opens the conflict dialog if another client has changed the key. */
export async function saveEdit(edit: Edit, signal?: AbortSignal): Promise<void> {
  const conflict = await compareAndSet(edit, edit.base, signal);
  if (conflict === null) return;
  // The user may have typed more, or discarded the draft, during the save.
  const draft = drafts.peek().get(edit.base.key);
  const value = draft ? valueOfInput(draft.input) : null;
  if (value === null) throw keyHasChanged();
  resolveConflict({ ...edit, ...conflict, value });
}

const followKey = {
  read: ({ base }: Edit, signal: AbortSignal) => readKey(base.key, undefined, signal),
  basis: (entry: FullEntry | null) => entry?.revision,
};

type Review = Edit & { readonly broken: BrokenSyntax | null };

/** Asks before a save that breaks the value's syntax or changes a Kubernetes object. */
export const reviewSave = defineDialog<Review, FullEntry | null>({
  id: "review-save",
  title: "Save",
  ...followKey,
  render: (review, current) => <ReviewDialog review={review} current={current} />,
}).open;

function ReviewDialog({ review, current }: { review: Review; current: FullEntry | null }) {
  const { base, broken } = review;
  const guard = useKubernetesGuard(isKubernetesValue(base.key, base.value));
  return (
    <FormDialog
      title={broken ? `Save invalid ${broken.format}?` : "Save this object?"}
      isDanger
      submitLabel="Save anyway"
      canSubmit={guard.isSatisfied}
      action={({ signal }) => saveEdit(review, signal)}
    >
      {broken && (
        <Notice
          tone="warning"
          title={`The stored value is valid ${broken.format}, and yours is not`}
        >
          <SafeText text={broken.message} />
        </Notice>
      )}
      {current?.revision !== base.revision && (
        <Notice tone="warning">
          The key is no longer at revision {base.revision}. A save first shows the difference.
        </Notice>
      )}
      {guard.fields}
    </FormDialog>
  );
}

const resolveConflict = defineDialog<Edit & Conflict, FullEntry | null>({
  id: "save-conflict",
  title: "This key changed while you were editing",
  ...followKey,
  initial: ({ theirs }) => theirs,
  render: (edit, theirs) => <ConflictDialog edit={edit} theirs={theirs} />,
}).open;

function ConflictDialog({ edit, theirs }: { edit: Edit; theirs: FullEntry | null }) {
  const { base, value: mine } = edit;
  const close = useClose();
  const { data: result, error } = useOnce(
    async () =>
      theirs &&
      (await import("../value/merge.ts")).merge(base.key, bareValue(base), mine, bareValue(theirs)),
    [theirs?.revision],
  );
  const merged = result && "text" in result ? result.text : null;
  const overwrite = async ({ signal }: Attempt) => {
    if ((await compareAndSet(edit, theirs, signal)) !== null) throw keyHasChanged();
  };
  const discard = () => {
    setDraft(base.key, null);
    close();
  };
  const applyMerge = () => {
    const { format } = drafts.peek().get(base.key)!.input;
    edit.onMerge(theirs!.revision);
    setDraft(base.key, { base: theirs!, input: inputOf(merged!, format) });
    close();
  };
  const footer = (
    <>
      <Button onClick={discard}>Discard my edit</Button>
      {merged !== null && (
        <Button variant="primary" onClick={applyMerge}>
          Merge and review
        </Button>
      )}
    </>
  );
  return (
    <FormDialog
      title="This key changed while you were editing"
      isWide
      isDanger
      footer={footer}
      submitLabel={theirs ? "Overwrite" : "Create it again"}
      action={overwrite}
    >
      <p class="muted">
        {theirs
          ? `The lines marked − are stored at revision ${theirs.revision}, and those marked + are your unsaved edit.`
          : "Your edit was not saved, because the key has been deleted."}
      </p>
      {result && "reason" in result && (
        <Notice tone="warning">
          The edits cannot be merged, because <SafeText text={result.reason} />.
        </Notice>
      )}
      <ErrorState error={error} />
      {theirs === null && base.lease !== null && (
        <Notice tone="warning">
          The key had a lease. If you create it again, it will be permanent.
        </Notice>
      )}
      <ValueDiff name={base.key} before={theirs ? bareValue(theirs) : undefined} after={mine} />
    </FormDialog>
  );
}
