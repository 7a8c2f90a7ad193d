import { splitVisible } from "../text/visible.ts";

export interface SafeTextProps {
  text: string;
  /** Keeps line breaks and tabs. */
  isMultiline?: boolean;
  /** Longer text is cut off with an ellipsis. */
  maxLength?: number;
}

/**
 * Displays stored text, such as a key, a value or a user name. Invisible characters and bytes that
 * are not UTF-8 appear as escapes, and right-to-left text cannot reorder its surroundings.
 */
export function SafeText({ text, isMultiline = false, maxLength = 2000 }: SafeTextProps) {
  const isCut = text.length > maxLength;
  const shown = isCut ? `${text.slice(0, maxLength).replace(/[\ud800-\udbff]$/, "")}…` : text;
  return (
    <bdi dir="ltr" class={isMultiline ? "safe-text multiline" : "safe-text"}>
      {splitVisible(shown, isMultiline).map((part) =>
        part.isEscape ? <span class="escape">{part.text}</span> : part.text,
      )}
    </bdi>
  );
}
