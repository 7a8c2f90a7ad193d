import { splitVisible } from "../text/visible.ts";

export interface SafeTextProps {
  text: string;
  /** Keeps line breaks and tabs. */
  isMultiline?: boolean;
  /** The text continues in another element, so a space at its start or end is not marked. */
  isPart?: boolean;
  /** Longer text is cut off with an ellipsis. */
  maxLength?: number;
}

/**
 * Displays stored text, such as a key, a value or a user name. Invisible characters and bytes that
 * are not UTF-8 appear as escapes, and right-to-left text cannot reorder its surroundings.
 */
export function SafeText(props: SafeTextProps) {
  const { text, isMultiline = false, isPart, maxLength = 2000 } = props;
  const isCut = text.length > maxLength;
  const shown = isCut ? `${text.slice(0, maxLength).replace(/[\ud800-\udbff]$/, "")}…` : text;
  return (
    <bdi dir="ltr" class={isMultiline ? "safe-text multiline" : "safe-text"}>
      {splitVisible(shown, isMultiline, isPart).map((part) =>
        part.isEscape ? <span class="escape">{part.text}</span> : part.text,
      )}
    </bdi>
  );
}

/** Displays stored text on one line. If it does not fit, its start is cut off. */
export function TextEnd({ text, maxLength }: { text: string; maxLength: number }) {
  const start = text.length - maxLength;
  const splitsPair = (text.codePointAt(start - 1) ?? 0) > 0xffff;
  const shown = start > 0 ? `…${text.slice(splitsPair ? start + 1 : start)}` : text;
  return (
    <span class="truncate text-end">
      <SafeText text={shown} maxLength={shown.length} />
    </span>
  );
}
