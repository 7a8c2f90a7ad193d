/**
 * Modal elements. The native element traps the focus and restores it afterwards. Only the shell uses
 * this file directly; pages use `defineDialog`.
 */

import { signal } from "@preact/signals";
import { type ComponentChildren, createContext, Fragment } from "preact";
import { useContext, useLayoutEffect, useRef } from "preact/hooks";

/** Returns the props that make a `<dialog>` modal while it is mounted. */
export function useModal(onCancel: () => void) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    return () => dialog.close();
  }, []);
  const cancel = (event: Event) => {
    // A file input also dispatches `cancel`.
    if (event.target !== ref.current) return;
    event.preventDefault();
    onCancel();
  };
  // Browsers close a dialog at the second Escape, even if `cancel` is prevented.
  const reopen = () => ref.current?.isConnected && ref.current.showModal();
  return { ref, onCancel: cancel, onClose: reopen };
}

export const CloseContext = createContext((): void => {});

/** Returns the function that closes the enclosing dialog. */
export const useClose = () => useContext(CloseContext);

const dialogs = signal<readonly { id: number; content: ComponentChildren }[]>([]);
let nextId = 0;

/** Shows a dialog until it closes itself. */
export function showModal(dialog: ComponentChildren): void {
  const id = nextId++;
  const close = () => {
    dialogs.value = dialogs.value.filter((open) => open.id !== id);
  };
  const content = <CloseContext.Provider value={close}>{dialog}</CloseContext.Provider>;
  dialogs.value = [...dialogs.value, { id, content }];
}

export function DialogHost() {
  return (
    <>
      {dialogs.value.map(({ id, content }) => (
        <Fragment key={id}>{content}</Fragment>
      ))}
    </>
  );
}
