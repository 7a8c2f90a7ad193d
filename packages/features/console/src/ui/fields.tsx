/** Labeled form controls. `onValue` receives the new value. */

import { Search } from "lucide";
import type { ComponentChildren } from "preact";
import { useId } from "preact/hooks";
import { Icon } from "./icon.tsx";

interface FieldProps<Value> {
  label: string;
  value: Value;
  onValue(value: Value): void;
  hint?: ComponentChildren;
  /** Replaces the hint and marks the control as invalid. */
  error?: string | null | undefined;
  disabled?: boolean;
}

interface ControlAttributes {
  readonly id: string;
  readonly disabled: boolean;
  readonly "aria-describedby": string | undefined;
  readonly "aria-invalid": boolean;
}

function Field(
  props: Pick<FieldProps<unknown>, "label" | "hint" | "error" | "disabled"> & {
    control(attributes: ControlAttributes): ComponentChildren;
  },
) {
  const id = useId();
  const note = props.error || props.hint;
  return (
    <div class="field">
      <label for={id}>{props.label}</label>
      {props.control({
        id,
        disabled: props.disabled === true,
        "aria-describedby": note ? `${id}-note` : undefined,
        "aria-invalid": Boolean(props.error),
      })}
      {note && (
        <p id={`${id}-note`} class={props.error ? "field-error" : "field-hint"}>
          {note}
        </p>
      )}
    </div>
  );
}

export interface TextFieldProps extends FieldProps<string> {
  type?: "text" | "password" | "number";
  placeholder?: string;
  autocomplete?: string;
  autofocus?: boolean;
  required?: boolean;
  isMono?: boolean;
}

export function TextField(props: TextFieldProps) {
  const control = (attributes: ControlAttributes) => (
    <input
      {...attributes}
      class={props.isMono ? "input mono" : "input"}
      type={(props.type ?? "text") as "text"}
      value={props.value}
      placeholder={props.placeholder}
      autocomplete={props.autocomplete ?? "off"}
      autocapitalize="off"
      spellcheck={false}
      autofocus={props.autofocus}
      required={props.required}
      onInput={(event) => props.onValue(event.currentTarget.value)}
    />
  );
  return <Field {...props} control={control} />;
}

export function SelectField<Value extends string>(
  props: FieldProps<Value> & { options: readonly { value: Value; title: string }[] },
) {
  const control = (attributes: ControlAttributes) => (
    <select
      {...attributes}
      class="input"
      value={props.value}
      onChange={(event) => props.onValue(event.currentTarget.value as Value)}
    >
      {props.options.map(({ value, title }) => (
        <option key={value} value={value}>
          {title}
        </option>
      ))}
    </select>
  );
  return <Field {...props} control={control} />;
}

export function Checkbox(props: Omit<FieldProps<boolean>, "error" | "hint">) {
  return (
    <label class="checkbox">
      <input
        type="checkbox"
        checked={props.value}
        disabled={props.disabled}
        onChange={(event) => props.onValue(event.currentTarget.checked)}
      />
      {props.label}
    </label>
  );
}

/** A filter box for a toolbar. The label is also the placeholder. */
export function SearchField(props: Pick<FieldProps<string>, "label" | "value" | "onValue">) {
  return (
    <div class="search-field">
      <Icon icon={Search} />
      <input
        class="input"
        type="search"
        aria-label={props.label}
        placeholder={props.label}
        autocapitalize="off"
        spellcheck={false}
        value={props.value}
        onInput={(event) => props.onValue(event.currentTarget.value)}
      />
    </div>
  );
}
