/** Copies or renames one key, or all keys with a prefix. */

import { useState } from "preact/hooks";
import { navigate } from "../../../navigation/router.ts";
import { visible } from "../../../text/visible.ts";
import { defineDialog } from "../../../ui/dialogs/index.ts";
import { delimiter, keysHref } from "../data/location.ts";
import type { Plan } from "../operations/plan.ts";
import { KeyField } from "./key-field.tsx";
import { OperationDialog } from "./operation-dialog.tsx";

const TYPING_DELAY_MS = 300;

interface CopyRequest {
  readonly kind: "key" | "prefix";
  readonly source: string;
  readonly isMove: boolean;
}

export const copyKeys = defineDialog({
  id: "copy-keys",
  render: (request: CopyRequest) => <CopyDialog {...request} />,
}).open;

function CopyDialog({ kind, source, isMove }: CopyRequest) {
  const [target, setTarget] = useState(source);
  const verb = isMove ? "Rename" : "Copy";
  const isPrefix = kind === "prefix";
  const review = ({ steps }: Plan) => {
    const notes: string[] = [];
    const [end, example] = [delimiter(), steps[0]?.[0]?.key];
    if (isPrefix && example && source.endsWith(end) && !target.endsWith(end)) {
      const from = source + example.slice(target.length);
      notes.push(
        visible(`The new prefix does not end with ${end}, so ${from} becomes ${example}.`),
      );
    }
    if (steps.some(([copy]) => copy!.before))
      notes.push("Keys that exist at the destination will be overwritten.");
    return notes;
  };
  const isComplete = target !== source && target !== "";
  return (
    <OperationDialog
      title={`${verb} ${source}`}
      submitLabel={verb}
      intent={isComplete ? { kind: isMove ? "rename" : "copy", source, target, isPrefix } : null}
      delayMs={TYPING_DELAY_MS}
      review={review}
      onFinished={() => navigate(keysHref({ [kind]: target }))}
    >
      <div data-disposable>
        <KeyField label={`New ${kind}`} value={target} onValue={setTarget} />
      </div>
    </OperationDialog>
  );
}
