/** Dialogs that write. A submit checks the state, writes with a timeout, and reports the outcome. */

import { useContext, useLayoutEffect, useRef, useState } from "preact/hooks";
import { WRITE_TIMEOUT_MS } from "../../api/client.ts";
import { type Attempt, withTimeout } from "../../api/timeout.ts";
import { Button } from "../button.tsx";
import { TextField } from "../fields.tsx";
import { ErrorState, Notice } from "../states.tsx";
import { toast } from "../toast.tsx";
import { type DialogProps, Frame } from "./frame.tsx";
import { useClose } from "./modal.tsx";
import { ObstacleContext, useScope } from "./state.ts";
import { useTypedText } from "./typed-text.ts";

export interface FormDialogProps extends DialogProps {
  /** A verb, such as "Remove member". */
  submitLabel: string;
  /**
   * Makes the change. The dialog closes if the promise resolves, and otherwise shows the error and
   * reads its state again. Use `withTitle` to say which part of a change has failed.
   */
  action(attempt: Attempt): Promise<unknown>;
  canSubmit?: boolean;
  isDanger?: boolean | undefined;
  /** The timeout of `action`. Defaults to 15 seconds. */
  timeoutMs?: number;
  /** Marks an action that changes nothing in the cluster, such as a download. */
  isRead?: boolean;
}

export function FormDialog(props: FormDialogProps) {
  const { action, timeoutMs = WRITE_TIMEOUT_MS, isRead = false } = props;
  const scope = useScope();
  const close = useClose();
  const typed = useTypedText();
  const canSubmit = useContext(ObstacleContext) === null && props.canSubmit !== false;
  const [result, setResult] = useState<{ error?: unknown; hasLateText?: boolean }>({});
  const [closed] = useState(() => new AbortController());
  const isWriting = useRef(false);
  useLayoutEffect(
    () => () => {
      closed.abort();
      if (isWriting.current)
        toast("Stopped waiting. The change may still be applied.", { tone: "warning" });
    },
    [],
  );
  const submit = async () => {
    if (!canSubmit || scope.isPending.peek()) return;
    const { signal } = closed;
    const { edits } = typed;
    scope.isPending.value = true;
    setResult({});
    try {
      await scope.check(signal);
      signal.throwIfAborted();
      isWriting.current = !isRead;
      await withTimeout(action, { signal, timeoutMs, isRead }).finally(() => {
        isWriting.current = false;
      });
      if (signal.aborted) return;
      if (typed.edits === edits) return close();
      setResult({ hasLateText: true });
    } catch (error) {
      setResult({ error });
    }
    scope.isPending.value = false;
    scope.reload();
  };
  const footer = (
    <>
      {props.footer}
      <Button
        type="submit"
        variant={props.isDanger ? "danger" : "primary"}
        disabled={!canSubmit && !scope.isPending.value}
        isPending={scope.isPending.value}
      >
        {props.submitLabel}
      </Button>
    </>
  );
  const notice = result.hasLateText ? (
    <Notice tone="warning" title="Done, but without your latest text">
      You typed it after you submitted, so it is only in this dialog.
    </Notice>
  ) : (
    <ErrorState error={result.error} />
  );
  return (
    <Frame
      {...props}
      typed={typed}
      footer={footer}
      result={notice}
      onClose={close}
      onSubmit={() => void submit()}
    />
  );
}

/** A `FormDialog` for a change that cannot be undone. The user must first type `word`. */
export function ConfirmDialog({ word, children, ...props }: FormDialogProps & { word: string }) {
  const [typed, setTyped] = useState("");
  return (
    <FormDialog {...props} canSubmit={typed === word && props.canSubmit !== false}>
      {children}
      <div data-disposable>
        <TextField label={`Type ${word} to confirm`} value={typed} onValue={setTyped} />
      </div>
    </FormDialog>
  );
}
