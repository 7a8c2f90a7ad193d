/** Superseded by dialogs/index.ts. */

import { X } from "lucide";
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useContext, useId, useRef, useState } from "preact/hooks";
import { useAction, useResource } from "../api/hooks.ts";
import { Button } from "./button.tsx";
import { showModal, useClose, useModal } from "./dialogs/modal.tsx";
import { TextField } from "./fields.tsx";
import { SafeText } from "./safe-text.tsx";
import { ErrorState, Loaded, Notice } from "./states.tsx";

/** Connects a `FormDialog` to the `openWithCurrentState` call that has opened it, if any. */
const StateContext = createContext({
  isOutdated: false,
  setPending(_isPending: boolean): void {},
});

export interface DialogProps {
  title: ComponentChildren;
  onClose(): void;
  children: ComponentChildren;
  footer?: ComponentChildren;
  onSubmit?(): void;
  isWide?: boolean | undefined;
}

export function Dialog({ title, onClose, children, footer, onSubmit, isWide }: DialogProps) {
  const id = useId();
  const submit = (event: Event) => {
    event.preventDefault();
    onSubmit?.();
  };
  return (
    <dialog class={isWide ? "dialog wide" : "dialog"} aria-labelledby={id} {...useModal(onClose)}>
      <form onSubmit={submit}>
        <h2 id={id}>{title}</h2>
        <div class="dialog-body">{children}</div>
        {footer && <footer>{footer}</footer>}
        <span class="dialog-close">
          <Button variant="ghost" isSmall icon={X} label="Close" onClick={onClose} />
        </span>
      </form>
    </dialog>
  );
}

export interface FormDialogProps extends Omit<DialogProps, "footer" | "onSubmit" | "onClose"> {
  /** Required unless `openDialog` has opened the dialog. */
  onClose?(): void;
  submitLabel: string;
  /**
   * The dialog closes when the returned promise resolves. If the promise rejects, the dialog shows
   * the error.
   */
  action(): Promise<unknown>;
  canSubmit?: boolean;
  isDanger?: boolean | undefined;
}

export function FormDialog(props: FormDialogProps) {
  const close = useClose();
  const { canSubmit = true, onClose = close } = props;
  const { isOutdated, setPending } = useContext(StateContext);
  const { run, isPending, error } = useAction(async () => {
    setPending(true);
    await props
      .action()
      .then(onClose)
      .finally(() => setPending(false));
  });
  const footer = (
    <>
      <Button onClick={onClose} disabled={isPending}>
        Cancel
      </Button>
      <Button
        type="submit"
        variant={props.isDanger ? "danger" : "primary"}
        disabled={!canSubmit}
        isPending={isPending}
      >
        {props.submitLabel}
      </Button>
    </>
  );
  return (
    <Dialog
      {...props}
      footer={footer}
      onSubmit={() => canSubmit && run()}
      onClose={() => isPending || onClose()}
    >
      {props.children}
      {isOutdated && (
        <Notice tone="warning">The state cannot be read again, so this may be out of date.</Notice>
      )}
      <ErrorState error={error} />
    </Dialog>
  );
}

export const openDialog = showModal;
export { useClose };

export interface Confirmation extends Pick<FormDialogProps, "title" | "action" | "isDanger"> {
  /** The consequences of the action. */
  body: ComponentChildren;
  /** A verb, such as "Remove member". */
  confirmLabel: string;
  /** For an action that cannot be undone: the text that the user must type first. */
  typeToConfirm?: string;
}

/** Runs `action` if the user confirms it. If `body` depends on stored state, see `openWithCurrentState`. */
export function confirmAction(confirmation: Confirmation): void {
  openDialog(<ConfirmDialog {...confirmation} />);
}

export function ConfirmDialog(props: Confirmation) {
  const [typed, setTyped] = useState("");
  const { typeToConfirm = "" } = props;
  return (
    <FormDialog {...props} submitLabel={props.confirmLabel} canSubmit={typed === typeToConfirm}>
      <div class="stack">{props.body}</div>
      {typeToConfirm && (
        <TextField label={`Type ${typeToConfirm} to confirm`} value={typed} onValue={setTyped} />
      )}
    </FormDialog>
  );
}

export interface CurrentState<State> {
  /** Shown until the state has been read, and if the change no longer applies. */
  title: string;
  read(signal: AbortSignal): Promise<State>;
  /** If set, the state is read again at this interval while the dialog is open. */
  refreshMs?: number;
  /** Returns a `FormDialog`, or a sentence that says why the change no longer applies. */
  render(state: State): VNode | string;
}

/** Opens a dialog that describes a change from the current state, instead of from the page's copy. */
export function openWithCurrentState<State>(props: CurrentState<State>): void {
  openDialog(<WithCurrentState {...props} />);
}

function WithCurrentState<State>({ title, read, refreshMs, render }: CurrentState<State>) {
  const close = useClose();
  const resource = useResource(read, [], { refreshMs });
  // The effects of the dialog's own action must not replace the dialog before the action returns.
  const [isPending, setPending] = useState(false);
  const shown = useRef(resource.data);
  if (!isPending) shown.current = resource.data;
  const content = shown.current === undefined ? "" : render(shown.current);
  if (typeof content !== "string") {
    const isOutdated = !isPending && resource.error !== undefined;
    return (
      <StateContext.Provider value={{ isOutdated, setPending }}>{content}</StateContext.Provider>
    );
  }
  return (
    <div class="dialog-delayed">
      <Dialog title={title} onClose={close}>
        <Loaded resource={resource}>
          {() => (
            <Notice tone="neutral">
              <SafeText text={content} />
            </Notice>
          )}
        </Loaded>
      </Dialog>
    </div>
  );
}
