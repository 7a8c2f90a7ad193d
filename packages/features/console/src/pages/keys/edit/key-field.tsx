import { hiddenTextHint } from "../../../text/visible.ts";
import { TextField } from "../../../ui/fields.tsx";

/** A field for a key or prefix, which points out characters that are easy to overlook. */
export function KeyField(props: {
  label: string;
  value: string;
  onValue(value: string): void;
  error?: string | null;
}) {
  return <TextField {...props} isMono autofocus hint={hiddenTextHint(props.value)} />;
}
