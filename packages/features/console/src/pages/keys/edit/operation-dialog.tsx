/** Previews an operation and applies it. After an interruption, it offers to continue or undo it. */

import { isKubernetesValue } from "@kvorum/key-formats/kubernetes";
import type { ComponentChildren } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { canWrite } from "../../../api/session.ts";
import type { Attempt } from "../../../api/timeout.ts";
import { Button } from "../../../ui/button.tsx";
import { defineDialog, FormDialog, useClose } from "../../../ui/dialogs/index.ts";
import { Meter } from "../../../ui/layout.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { Loaded, Notice } from "../../../ui/states.tsx";
import { toast } from "../../../ui/toast.tsx";
import { BATCH_ITEMS } from "../data/limits.ts";
import { requireValid } from "../data/schemas.ts";
import { finishPlan } from "../operations/apply.ts";
import { isRedo, resultOf, reversalOf, titleOf } from "../operations/describe.ts";
import {
  find,
  type Intent,
  latest,
  type Operation,
  undoIntent,
  undosOf,
} from "../operations/journal.ts";
import { plainApi } from "../operations/plain-api.ts";
import type { PlannedChange } from "../operations/steps.ts";
import { journal } from "../operations/stored-journal.ts";
import { useKubernetesGuard } from "./kubernetes-guard.tsx";
import { Changes, Skips } from "./plan-preview.tsx";
import { type PlanSource, usePlan } from "./use-plan.ts";

interface OperationDialogProps extends PlanSource {
  title: string;
  submitLabel: string;
  onFinished?(): void;
  /** The form above the preview. It is hidden once the dialog has started a new operation. */
  children?: ComponentChildren;
}

const isKubernetes = ({ key, before, value }: PlannedChange) =>
  [before?.value, value].some((one) => one != null && isKubernetesValue(key, one));

/** The values of an import are masked, also in its undo. */
function isFromImport(intent: Intent | undefined): boolean {
  if (intent?.kind !== "undo") return intent?.kind === "import";
  const subject = find(journal, intent.of);
  return subject ? isFromImport(subject.intent) : intent.of !== undefined;
}

/** Reports what an operation has done, and offers to undo it. */
export function toastResult(operation: Operation): void {
  const action = {
    label: reversalOf(operation.intent),
    run: () => undoOperation(latest(journal, operation)),
  };
  if (operation.remaining > 0)
    toast(`${resultOf(operation)}. To continue, open Changes, Operations.`, { tone: "warning" });
  else toast(resultOf(operation), { action, ...(operation.skipped > 0 && { tone: "warning" }) });
}

export function OperationDialog(props: OperationDialogProps) {
  const close = useClose();
  const { run, resource, setOptions } = usePlan(props);
  const plan = resource.data;
  const changes = useMemo(() => plan?.steps.flat() ?? [], [plan]);
  const denied = useMemo(() => changes.find(({ key }) => !canWrite(key)), [changes]);
  const guard = useKubernetesGuard(useMemo(() => changes.some(isKubernetes), [changes]));
  // The same element lets Preact skip a large preview at each step of the progress.
  const preview = useMemo(
    () => plan && <Changes plan={plan} isMasked={isFromImport(plan.operation.intent)} />,
    [plan],
  );
  const [progress, setProgress] = useState<number | null>(null);
  const isStopping = useRef(false);
  const recorded = find(journal, run.operation?.id);
  const isInterrupted = recorded !== undefined && progress === null;
  // However the dialog is closed, its result is reported.
  const reported = useRef<string | undefined>(undefined);
  useEffect(
    () => () => {
      const operation = find(journal, reported.current);
      if (operation) toastResult(operation);
    },
    [],
  );
  const apply = async (attempt: Attempt) => {
    const { operation, steps } = plan!;
    const cluster = plainApi(attempt.signal, attempt.progress);
    [run.applying, reported.current, isStopping.current] = [plan!, operation.id, false];
    setProgress(0);
    try {
      await requireValid(changes, attempt.signal, attempt.progress);
      const options = { ...run.options, entries: props.entries };
      await finishPlan(cluster, journal, plan!, options, (done) => {
        setProgress(done / steps.length);
        if (isStopping.current) throw new Error("Stopped.");
      });
      props.onFinished?.();
    } catch (error) {
      // New options discard the plan, which is obsolete once a part of it is applied. The user has
      // also agreed to include only the conflicts that were shown.
      if (run.options.includesConflicts || latest(journal, operation).keys > operation.keys)
        setOptions({ ...run.options, includesConflicts: false });
      setProgress(null);
      throw error;
    } finally {
      run.applying = null;
    }
  };
  const undo = () => {
    reported.current = undefined;
    close();
    undoOperation(recorded!);
  };
  const stop = () => {
    isStopping.current = true;
  };
  const isFormFixed = isInterrupted && props.resumed === undefined;
  return (
    <FormDialog
      title={
        <SafeText text={isFormFixed ? titleOf(recorded.intent) : props.title} maxLength={200} />
      }
      isWide
      submitLabel={isInterrupted ? "Continue" : props.submitLabel}
      canSubmit={changes.length > 0 && denied === undefined && guard.isSatisfied}
      isDanger={changes.length > 0 && changes.every(({ value }) => value === null)}
      action={apply}
      footer={
        isInterrupted &&
        recorded.keys > 0 &&
        recorded.intent.kind !== "undo" && (
          <Button onClick={undo}>{reversalOf(recorded.intent)}</Button>
        )
      }
    >
      <fieldset
        class="stack operation-form"
        hidden={isFormFixed || !props.children}
        disabled={progress !== null}
      >
        {props.children}
      </fieldset>
      {isInterrupted && <Notice tone="neutral" title={`${resultOf(recorded)}.`} />}
      <Loaded resource={resource}>
        {(data) =>
          data && (
            <div class="stack">
              {data.notes.map((note) => (
                <Notice key={note} tone="warning">
                  {note}
                </Notice>
              ))}
              <Skips plan={data} options={run.options} onOptions={setOptions} />
              {preview}
            </div>
          )
        }
      </Loaded>
      {denied && (
        <Notice
          tone="warning"
          title={<SafeText text={`You have no permission to write ${denied.key}`} />}
        />
      )}
      {guard.fields}
      {progress !== null && plan && plan.steps.length > BATCH_ITEMS && (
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

export const undoDialog = defineDialog({
  id: "undo-operation",
  render: ({ intent, resumed }: { intent: Intent; resumed?: Operation | undefined }) => (
    <OperationDialog
      title={titleOf(intent)}
      submitLabel={intent.kind === "undelete" ? "Restore" : isRedo(intent) ? "Redo" : "Undo"}
      intent={intent}
      resumed={resumed}
    />
  ),
});

/** Undoes the operation or its latest redo, or continues an undo that has been started. */
export function undoOperation(first: Operation): void {
  const undos = undosOf(journal, first);
  const resumed = undos.length % 2 === 1 ? undos.at(-1) : undefined;
  const operation = undos.at(-1) ?? first;
  undoDialog.open({
    intent: resumed?.intent ?? undoIntent(operation, titleOf(operation.intent)),
    resumed,
  });
}
