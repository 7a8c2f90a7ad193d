/** Dialogs. See "Adding a dialog" in the package's README. */

export { defineDialog } from "./define.tsx";
export { ConfirmDialog, FormDialog } from "./form.tsx";
export { Dialog } from "./frame.tsx";
export { useClose } from "./modal.tsx";
export { useDialogState, useIsOutdated } from "./state.ts";
