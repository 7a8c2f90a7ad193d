/** Edits a value as text, JSON, YAML or hex. */

import { fromBytes, isUtf8 } from "@kvorum/key-formats/bytes";
import { indentJson } from "@kvorum/key-formats/indent-json";
import { FileUp, WandSparkles } from "lucide";
import type { ComponentChildren } from "preact";
import { useMemo, useRef } from "preact/hooks";
import { formatBytes } from "../../../text/format.ts";
import { Button } from "../../../ui/button.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { Tabs } from "../../../ui/tabs.tsx";
import { toastError } from "../../../ui/toast.tsx";
import { Editor } from "./editor.tsx";
import { detectFormat, type Format, fromHex, jsonError, toHex } from "./formats.ts";
import { useYaml } from "./use-yaml.ts";

/** This limit is higher than any typical --max-request-bytes. The member enforces its own limit. */
const MAX_FILE_BYTES = 16 << 20;

export const FORMAT_TABS = [
  { id: "text", title: "Text" },
  { id: "json", title: "JSON" },
  { id: "yaml", title: "YAML" },
  { id: "hex", title: "Hex" },
] as const;

export interface Input {
  readonly format: Format;
  readonly text: string;
}

/** Bytes that are not UTF-8 can be edited only as hex. */
export function inputOf(value: string, format: Format): Input {
  return format === "hex" || !isUtf8(value)
    ? { format: "hex", text: toHex(value) }
    : { format, text: value };
}

/** Returns null for invalid hex. */
export const valueOfInput = ({ format, text }: Input): string | null =>
  format === "hex" ? fromHex(text) : text;

export interface ValueInputProps {
  input: Input;
  onInput(input: Input): void;
  autofocus?: boolean;
  actions?: ComponentChildren;
}

export function ValueInput({ input, onInput, autofocus = false, actions }: ValueInputProps) {
  const { format, text } = input;
  const picker = useRef<HTMLInputElement>(null);
  const value = useMemo(() => valueOfInput(input), [input]);
  const invalidJson = format === "json" && text !== "" ? jsonError(text) : null;
  const invalidYaml = useYaml(format === "yaml", text)?.yamlError(text);
  const problem =
    (value === null && "Enter pairs of hexadecimal digits.") ||
    (invalidJson && `Not valid JSON: ${invalidJson}`) ||
    (invalidYaml && `Not valid YAML: ${invalidYaml}`);
  const loadFile = async (file: File) => {
    if (file.size > MAX_FILE_BYTES)
      throw new Error(`The file is larger than ${formatBytes(MAX_FILE_BYTES)}`);
    const contents = fromBytes(new Uint8Array(await file.arrayBuffer()));
    onInput(inputOf(contents, detectFormat(file.name, contents)));
  };
  const onFile = ({ currentTarget }: { currentTarget: HTMLInputElement }) => {
    if (currentTarget.files?.[0]) loadFile(currentTarget.files[0]).catch(toastError);
    currentTarget.value = "";
  };
  return (
    <>
      <div class="row">
        <Tabs
          label="Format"
          isSegmented
          tabs={FORMAT_TABS.filter(({ id }) => id === "hex" || isUtf8(value ?? ""))}
          selected={format}
          onSelect={(next) => value !== null && onInput(inputOf(value, next))}
        />
        {format === "json" && (
          <Button
            variant="ghost"
            icon={WandSparkles}
            label="Indent"
            disabled={invalidJson !== null}
            onClick={() => onInput({ format, text: indentJson(text) })}
          />
        )}
        <Button
          variant="ghost"
          icon={FileUp}
          label="Load a file"
          onClick={() => picker.current!.click()}
        />
        <input ref={picker} type="file" hidden onChange={onFile} />
        <span class="grow" />
        {actions}
      </div>
      <Editor
        label="Value"
        text={text}
        format={format}
        autofocus={autofocus}
        onChange={(next) => onInput({ format, text: next })}
      />
      {problem && (
        <p class="field-error" role="status">
          <SafeText text={problem} />
        </p>
      )}
    </>
  );
}
