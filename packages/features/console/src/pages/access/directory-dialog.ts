/** Defines dialogs that follow the users and roles. */

import type { VNode } from "preact";
import type { DialogId } from "../../ui/dialogs/ids.ts";
import { defineDialog } from "../../ui/dialogs/index.ts";
import { type Directory, type DirectoryView, readDirectory } from "./directory.ts";

/** After a change, every user and role is read again. */
const READ_TIMEOUT_MS = 30_000;

/** Returns the function that opens the dialog. `render` receives a view with the current state. */
export function defineDirectoryDialog<Args extends unknown[] = []>(dialog: {
  readonly id: DialogId;
  readonly title: string;
  basis(directory: Directory, ...args: Args): unknown;
  render(view: DirectoryView, ...args: Args): VNode | string;
}): (view: DirectoryView, ...args: Args) => void {
  const { open } = defineDialog({
    ...dialog,
    timeoutMs: READ_TIMEOUT_MS,
    read: (_opened: [DirectoryView, ...Args], signal) => readDirectory(signal),
    basis: (directory, [, ...args]) => dialog.basis(directory, ...args),
    render: ([{ reload }, ...args], directory) => dialog.render({ ...directory, reload }, ...args),
  });
  return (...opened) => open(opened);
}

export const namesOf = (subjects: readonly { name: string }[]): string[] =>
  subjects.map(({ name }) => name);
