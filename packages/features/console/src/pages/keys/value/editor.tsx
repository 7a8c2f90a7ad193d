import { useLayoutEffect, useRef } from "preact/hooks";
import { useOnce } from "../../../api/hooks.ts";
import { ErrorState, Loading } from "../../../ui/states.tsx";
import type { EditorHandle, EditorOptions } from "./codemirror.ts";

export function Editor(props: EditorOptions & { autofocus?: boolean }) {
  const { data: library, error } = useOnce(() => import("./codemirror.ts"), []);
  const parent = useRef<HTMLDivElement>(null);
  const editor = useRef<EditorHandle>(null);
  const latest = useRef(props);
  latest.current = props;
  const isEditable = props.onChange !== undefined;
  useLayoutEffect(() => {
    if (library === undefined) return;
    const onChange = isEditable ? (text: string) => latest.current.onChange?.(text) : undefined;
    const handle = library.createEditor(parent.current!, { ...props, onChange });
    editor.current = handle;
    if (props.autofocus) handle.focus();
    return () => handle.destroy();
  }, [library, props.format, isEditable]);
  useLayoutEffect(() => editor.current?.setText(props.text), [props.text]);
  if (error !== undefined) return <ErrorState error={error} onRetry={() => location.reload()} />;
  if (library === undefined)
    return (
      <div class="editor">
        <Loading />
      </div>
    );
  return <div ref={parent} class={isEditable ? "editor editable" : "editor"} />;
}
