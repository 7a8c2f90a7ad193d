/** Lists the operations that the user has made in this browser. */

import { ListChecks } from "lucide";
import { useResource } from "../../api/hooks.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { PageHeader } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, ErrorState } from "../../ui/states.tsx";
import { POLL_INTERVAL_MS } from "../keys/data/limits.ts";
import { readableRevisions } from "../keys/data/store.ts";
import { undoOperation } from "../keys/edit/operation-dialog.tsx";
import { resultOf, titleOf } from "../keys/operations/describe.ts";
import { settle } from "../keys/operations/history.ts";
import { type Operation, undoOf } from "../keys/operations/journal.ts";
import { plainApi } from "../keys/operations/plain-api.ts";
import { journal } from "../keys/operations/stored-journal.ts";
import { continueOperation } from "./continue-operation.tsx";
import { ViewTabs } from "./controls.tsx";

const dates = new Intl.DateTimeFormat("en-US", {
  dateStyle: "medium",
  timeStyle: "medium",
  hourCycle: "h23",
});

async function refresh(signal: AbortSignal) {
  for (const operation of journal.read()) await settle(plainApi(signal), journal, operation);
  return await readableRevisions(signal);
}

function State({ operation }: { operation: Operation }) {
  const undo = undoOf(journal, operation);
  if (undo) return <Badge>{undo.remaining + undo.skipped > 0 ? "Partly undone" : "Undone"}</Badge>;
  if (operation.remaining > 0) return <Badge tone="warning">Unfinished</Badge>;
  return <Badge tone="success">Finished</Badge>;
}

/** @param oldest - the oldest revision that has not been compacted. */
function Actions({ operation, oldest }: { operation: Operation; oldest: number }) {
  const { intent, remaining, skipped, transactions } = operation;
  // The row of the undo has the actions.
  if (undoOf(journal, operation)) return null;
  // Deleting a prefix is atomic, and needs its own preview.
  const canContinue = remaining + skipped > 0 && !(intent.kind === "delete" && intent.isPrefix);
  const isCompacted = transactions.some((revision) => revision <= oldest);
  return (
    <div class="row">
      {canContinue && (
        <Button isSmall onClick={() => continueOperation(operation)}>
          Continue
        </Button>
      )}
      {isCompacted && <span class="muted small">Compacted</span>}
      {!isCompacted && transactions.length > 0 && (
        <Button isSmall onClick={() => undoOperation(operation)}>
          {intent.kind === "undo" ? "Redo" : "Undo"}
        </Button>
      )}
    </div>
  );
}

export function OperationsView() {
  const { data, error } = useResource(refresh, [], { refreshMs: POLL_INTERVAL_MS });
  const operations = journal.read();
  return (
    <>
      <PageHeader
        title="Changes"
        description="Your operations in this browser. They can be undone until their history is compacted."
      />
      <ViewTabs selected="operations" />
      <ErrorState error={error} />
      {operations.length === 0 ? (
        <EmptyState icon={ListChecks} title="No operations yet">
          Renames, copies, deletions, imports and restores appear here.
        </EmptyState>
      ) : (
        <ul class="operations" aria-label="Operations">
          {operations.map((operation) => (
            <li key={operation.id}>
              <div class="operation-text">
                <strong>
                  <SafeText text={titleOf(operation.intent)} maxLength={300} />
                </strong>
                <p class="muted small">
                  {dates.format(operation.startedAt)} · {resultOf(operation)}
                </p>
              </div>
              <State operation={operation} />
              <Actions operation={operation} oldest={data?.oldest ?? 0} />
            </li>
          ))}
        </ul>
      )}
    </>
  );
}
