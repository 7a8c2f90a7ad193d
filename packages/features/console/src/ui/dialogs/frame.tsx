/** The layout of every dialog, its notices about the state, and the ways to close it. */

import { X } from "lucide";
import type { ComponentChildren } from "preact";
import { useContext, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Button } from "../button.tsx";
import { SafeText } from "../safe-text.tsx";
import { describeError, Notice } from "../states.tsx";
import { useClose, useModal } from "./modal.tsx";
import { ObstacleContext, useScope } from "./state.ts";
import { type TypedText, useTypedText } from "./typed-text.ts";

export interface DialogProps {
  title: ComponentChildren;
  children: ComponentChildren;
  footer?: ComponentChildren;
  isWide?: boolean | undefined;
}

/** A dialog that only shows something. A dialog that writes is a `FormDialog`. */
export function Dialog(props: DialogProps) {
  return <Frame {...props} typed={useTypedText()} onClose={useClose()} />;
}

interface FrameProps extends DialogProps {
  typed: TypedText;
  onClose(): void;
  /** If set, the footer also has a Cancel button. */
  onSubmit?(): void;
  /** The result of the last submit. */
  result?: ComponentChildren;
}

export function Frame(props: FrameProps) {
  const { title, children, footer, isWide, typed, onClose, onSubmit, result } = props;
  const id = useId();
  const scope = useScope();
  const obstacle = useContext(ObstacleContext);
  const [isAsking, setAsking] = useState(false);
  const cancel = () => (typed.exists ? setAsking(!isAsking) : onClose());
  const submit = (event: Event) => {
    event.preventDefault();
    if (!isAsking) onSubmit?.();
  };
  return (
    <dialog
      class={isWide ? "dialog wide" : "dialog"}
      aria-labelledby={id}
      data-dialog={scope.id}
      {...useModal(cancel)}
    >
      <form
        onSubmit={submit}
        onInputCapture={typed.note}
        onPasteCapture={typed.note}
        onDropCapture={typed.note}
      >
        <h2 id={id}>{title}</h2>
        <div class="dialog-body" hidden={obstacle !== null && !typed.exists}>
          {children}
        </div>
        <div class="dialog-body dialog-notices">
          {obstacle !== null && (
            <Notice tone="neutral">
              <SafeText text={obstacle} />
            </Notice>
          )}
          <Outdated />
          {result}
        </div>
        {isAsking && <DiscardQuestion onKeep={() => setAsking(false)} onDiscard={onClose} />}
        {(onSubmit || (footer && obstacle === null)) && (
          <footer hidden={isAsking}>
            {onSubmit && <Button onClick={cancel}>Cancel</Button>}
            {footer}
          </footer>
        )}
        <span class="dialog-close">
          <Button variant="ghost" isSmall icon={X} label="Close" onClick={cancel} />
        </span>
      </form>
    </dialog>
  );
}

function Outdated() {
  const { readError } = useScope();
  if (readError === undefined) return null;
  return (
    <Notice tone="warning" title="This may be out of date">
      <SafeText text={describeError(readError).title} />
    </Notice>
  );
}

/** Takes the focus, and returns it afterwards. */
function DiscardQuestion({ onKeep, onDiscard }: { onKeep(): void; onDiscard(): void }) {
  const footer = useRef<HTMLElement>(null);
  const [previous] = useState(document.activeElement as HTMLElement | null);
  useLayoutEffect(() => {
    footer.current!.querySelector("button")!.focus();
    // The previous element may be in the footer, which is hidden until this render is complete.
    return () => queueMicrotask(() => previous?.focus());
  }, []);
  return (
    <footer ref={footer}>
      <strong class="grow" role="alert">
        Discard what you typed?
      </strong>
      <Button onClick={onKeep}>Keep editing</Button>
      <Button variant="danger" onClick={onDiscard}>
        Discard
      </Button>
    </footer>
  );
}
