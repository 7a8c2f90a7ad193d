import { defineDialog } from "../../ui/dialogs/index.ts";
import { continueImport } from "../keys/edit/import-export.tsx";
import { OperationDialog } from "../keys/edit/operation-dialog.tsx";
import { titleOf } from "../keys/operations/describe.ts";
import type { Operation } from "../keys/operations/journal.ts";

const continueDialog = defineDialog({
  id: "continue-operation",
  render: (operation: Operation) => (
    <OperationDialog
      title={titleOf(operation.intent)}
      submitLabel="Continue"
      intent={operation.intent}
      resumed={operation}
    />
  ),
});

export function continueOperation(operation: Operation): void {
  if (operation.intent.kind === "import") continueImport(operation);
  else continueDialog.open(operation);
}
