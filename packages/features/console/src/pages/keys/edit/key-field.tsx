import { visible } from "../../../text/visible.ts";
import { TextField } from "../../../ui/fields.tsx";

/** A field for a key or prefix, which points out characters that are easy to overlook. */
export function KeyField(props: {
  label: string;
  value: string;
  onValue(value: string): void;
  error?: string | null;
}) {
  const { value } = props;
  const escaped = visible(value);
  const hint =
    (escaped !== value && `Contains invisible characters: ${escaped}`) ||
    (value.trim() !== value && "Starts or ends with a space.");
  return <TextField {...props} isMono autofocus hint={hint} />;
}
