/** Copies or renames one key, or all keys with a prefix. */

import { useState } from "preact/hooks";
import { sleep } from "../../../api/client.ts";
import { navigate } from "../../../navigation/router.ts";
import { openDialog } from "../../../ui/dialog.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { keysHref } from "../data/location.ts";
import { copySteps, type Plan } from "../data/plans.ts";
import { readAll } from "../data/store.ts";
import { readKeys } from "../data/transactions.ts";
import { KeyField } from "./key-field.tsx";
import { PlanDialog } from "./plan-dialog.tsx";

const TYPING_DELAY_MS = 300;

interface CopyRequest {
  readonly kind: "key" | "prefix";
  readonly source: string;
  readonly isMove: boolean;
}

export function copyKeys(request: CopyRequest): void {
  openDialog(<CopyDialog {...request} />);
}

function CopyDialog({ kind, source, isMove }: CopyRequest) {
  const [target, setTarget] = useState(source);
  const verb = isMove ? "Rename" : "Copy";
  const targetOf = (key: string) => target + key.slice(source.length);
  const plan = async (signal: AbortSignal): Promise<Plan | null> => {
    if (target === source || target === "") return null;
    await sleep(TYPING_DELAY_MS, signal);
    const sources =
      kind === "key"
        ? [...(await readKeys([source], signal)).values()]
        : (await readAll(source, undefined, signal)).entries;
    const existing = await readKeys(
      sources.map(({ key }) => targetOf(key)),
      signal,
    );
    const notes =
      existing.size > 0 ? ["Keys that exist at the destination will be overwritten."] : [];
    return { steps: copySteps(sources, targetOf, existing, isMove), notes };
  };
  return (
    <PlanDialog
      title={<SafeText text={`${verb} ${source}`} maxLength={200} />}
      submitLabel={verb}
      plan={plan}
      inputs={[target]}
      onApplied={() => navigate(keysHref({ [kind]: target }))}
    >
      <KeyField label={`New ${kind}`} value={target} onValue={setTarget} />
    </PlanDialog>
  );
}
