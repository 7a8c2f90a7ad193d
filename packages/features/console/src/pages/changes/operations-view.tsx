/** Lists the operations that the user has made in this browser. */

import { ListChecks } from "lucide";
import { useResource } from "../../api/hooks.ts";
import { Badge, type Tone } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { PageHeader } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, ErrorState } from "../../ui/states.tsx";
import { POLL_INTERVAL_MS } from "../keys/data/limits.ts";
import { readableRevisions } from "../keys/data/store.ts";
import { undoOperation } from "../keys/edit/operation-dialog.tsx";
import { resultOf, reversalOf, stateOf, titleOf } from "../keys/operations/describe.ts";
import { isKnownAsForeign, settle } from "../keys/operations/history.ts";
import { isAtomicDeletion, type Operation, undoOf, undosOf } from "../keys/operations/journal.ts";
import { plainApi } from "../keys/operations/plain-api.ts";
import { journal } from "../keys/operations/stored-journal.ts";
import { continueOperation } from "./continue-operation.tsx";
import { ViewTabs } from "./controls.tsx";

/** The check takes requests for each operation. A dialog repeats it. */
const HISTORY_REFRESH_MS = 30_000;
const CONCURRENT_CHECKS = 4;

const dates = new Intl.DateTimeFormat("en-US", {
  dateStyle: "medium",
  timeStyle: "medium",
  hourCycle: "h23",
});

async function refresh(signal: AbortSignal) {
  for (const operation of journal.read()) await settle(plainApi(signal), journal, operation);
  return await readableRevisions(signal);
}

/** Returns the IDs of the operations that were not made in this cluster's history. */
async function findForeign(signal: AbortSignal): Promise<ReadonlySet<string>> {
  const ids = new Set<string>();
  const check = async (operation: Operation) => {
    if (await isKnownAsForeign(plainApi(signal), operation)) ids.add(operation.id);
  };
  const operations = journal.read();
  for (let at = 0; at < operations.length; at += CONCURRENT_CHECKS)
    await Promise.all(operations.slice(at, at + CONCURRENT_CHECKS).map(check));
  return ids;
}

const STATE_TONES: { readonly [state: string]: Tone } = {
  Finished: "success",
  Unfinished: "warning",
};

function State({ operation }: { operation: Operation }) {
  const state = stateOf(operation, undosOf(journal, operation));
  return <Badge tone={STATE_TONES[state] ?? "neutral"}>{state}</Badge>;
}

/** @param oldest - the oldest revision that has not been compacted. */
function Actions({ operation, oldest }: { operation: Operation; oldest: number }) {
  const { intent, remaining, skipped, transactions } = operation;
  // The row of the undo has the actions.
  if (undoOf(journal, operation)) return null;
  // An atomic deletion needs its own preview.
  const canContinue = remaining + skipped > 0 && !isAtomicDeletion(intent);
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
          {reversalOf(intent)}
        </Button>
      )}
    </div>
  );
}

export function OperationsView() {
  const { data, error } = useResource(refresh, [], { refreshMs: POLL_INTERVAL_MS });
  const foreign = useResource(findForeign, [], { refreshMs: HISTORY_REFRESH_MS });
  const operations = journal.read();
  return (
    <>
      <PageHeader
        title="Changes"
        description="Your operations in this browser. They can be undone until their history is compacted."
      />
      <ViewTabs selected="operations" />
      <ErrorState error={error ?? foreign.error} />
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
                  {dates.format(operation.startedAt)} · <SafeText text={resultOf(operation)} />
                </p>
              </div>
              <State operation={operation} />
              {foreign.data?.has(operation.id) ? (
                <span class="muted small">
                  {operation.digest === undefined
                    ? "Made with an earlier release"
                    : "Made on another or an earlier cluster"}
                </span>
              ) : (
                foreign.data && <Actions operation={operation} oldest={data?.oldest ?? 0} />
              )}
            </li>
          ))}
        </ul>
      )}
    </>
  );
}
