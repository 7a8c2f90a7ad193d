/** Keeps the plan of an operation current while its dialog is open. */

import { useMemo, useState } from "preact/hooks";
import { sleep } from "../../../api/client.ts";
import { useDialogState } from "../../../ui/dialogs/index.ts";
import { requireValid } from "../data/schemas.ts";
import { type Intent, newOperation, type Operation } from "../operations/journal.ts";
import { plainApi } from "../operations/plain-api.ts";
import { type Plan, type PlanOptions, planOperation } from "../operations/plan.ts";
import { journal } from "../operations/stored-journal.ts";

const REFRESH_MS = 2000;
/** A plan that takes more requests than this is refreshed less often. */
const LARGE_PLAN_REQUESTS = 20;
const LARGE_PLAN_REFRESH_MS = 30_000;
/** Each request also has its own timeout. */
const PLAN_TIMEOUT_MS = 600_000;

export interface PlanSource {
  /** Null while the form is incomplete. A different intent starts a new operation. */
  readonly intent: Intent | null;
  /** The operation to continue. */
  readonly resumed?: Operation | undefined;
  readonly entries?: PlanOptions["entries"];
  /** Returns more warnings for the preview, or throws to reject the plan. */
  review?(plan: Plan): Promise<readonly string[]> | readonly string[];
  /** Delays the first plan for an intent, while the user may still be typing. */
  readonly delayMs?: number;
}

export function usePlan({ intent, resumed, entries, review, delayMs = 0 }: PlanSource) {
  const run = useMemo(
    () => ({
      operation: resumed,
      /** The plan that is being applied. It is not refreshed. */
      applying: null as Plan | null,
      options: {} as PlanOptions,
    }),
    [JSON.stringify(intent)],
  );
  const [, render] = useState({});
  const [refreshMs, setRefreshMs] = useState(REFRESH_MS);
  const read = async (signal: AbortSignal): Promise<Plan | null> => {
    if (intent === null) return null;
    if (run.applying) return run.applying;
    let requests = 0;
    const cluster = plainApi(signal, () => requests++);
    if (run.operation === undefined) {
      await sleep(delayMs, signal);
      const revision = await cluster.revision();
      run.operation ??= newOperation(intent, revision, cluster.now());
    }
    const plan = await planOperation(cluster, journal, run.operation, { ...run.options, entries });
    await requireValid(plan.steps.flat(), signal, () => requests++);
    const notes = [...plan.notes, ...((await review?.(plan)) ?? [])];
    setRefreshMs(requests > LARGE_PLAN_REQUESTS ? LARGE_PLAN_REFRESH_MS : REFRESH_MS);
    return { ...plan, notes };
  };
  // Each write is conditional, and `finishPlan` names the keys that have changed.
  const resource = useDialogState(read, [run, run.options], {
    basis: null,
    refreshMs,
    timeoutMs: PLAN_TIMEOUT_MS,
  });
  const setOptions = (options: PlanOptions) => {
    run.options = options;
    render({});
  };
  return { run, resource, setOptions };
}
